"""Two requests export different customers' data."""

from functools import partial
from pathlib import Path

from tests.lockcourse.checklist.patterns.harness.scenario import Case, Mutant


def export(worker, name):
    path = Path(name)

    def write():
        path.write_text(f"{worker.name}'s data")

    worker.step(f"Write {path.name}", write)
    return worker.step(
        f"Send {path.name}", lambda: path.read_text() if path.exists() else "nothing"
    )


def with_unique_name(worker):
    return worker.call("with_export_file", worker.lab.folder, partial(export, worker))


def with_shared_name(worker):
    return export(worker, worker.lab.folder / "export.csv")


def check(lab):
    for name, sent in lab.results.items():
        assert sent == f"{name}'s data", f"{name} sent {sent}."
    assert lab.crashed or not list(lab.folder.iterdir()), "A file was left behind."
    return "Each request sends its own data."


def keep_for_later(worker):
    path = worker.call("create_export_file", worker.lab.folder)
    export(worker, path)
    return path


def check_kept(lab):
    for name, path in lab.results.items():
        assert Path(path).exists(), f"{name}'s file is gone."
        assert Path(path).read_text() == f"{name}'s data", f"{name}'s file has other data."
    return "Each request's file is still there for a later download."


CASES = [
    Case(
        "export", with_unique_name, check, naive=with_shared_name, symmetric=True, timeline_steps=2
    ),
    Case("keep", keep_for_later, check_kept, symmetric=True),
]
MUTANTS = [
    Mutant("python", "os.unlink(path)", "pass"),
    Mutant("php", "fopen($path, 'x')", "fopen($path = $directory . '/export.csv', 'w')"),
]
