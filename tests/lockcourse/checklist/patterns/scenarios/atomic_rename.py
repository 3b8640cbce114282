"""One process reads a file while others replace it."""

from tests.lockcourse.checklist.patterns.harness.scenario import Case, Mutant


def setup(lab):
    (lab.folder / "feed.xml").write_text("old feed")
    (lab.folder / "feed.xml").chmod(0o640)


def read(worker):
    worker.lab.effects.append(
        worker.step("Read feed.xml", (worker.lab.folder / "feed.xml").read_text)
    )


def replace(worker):
    if worker.name == "B":
        return read(worker)
    return worker.call("replace_file", worker.lab.folder / "feed.xml", f"feed {worker.name}")


def overwrite(worker):
    if worker.name == "B":
        return read(worker)

    def write(text):
        (worker.lab.folder / "feed.xml").write_text(text)

    worker.step("Open feed.xml for writing, which empties it", lambda: write(""))
    return worker.step("Write the new feed", lambda: write("feed A"))


def check(lab):
    path = lab.folder / "feed.xml"
    assert set(lab.effects) <= {"old feed", "feed A", "feed C"}, "B read an incomplete file."
    assert path.read_text() in ("feed A", "feed C"), "The file was not replaced."
    assert path.stat().st_mode & 0o777 == 0o640, "The file's permissions changed."
    assert lab.crashed or list(lab.folder.iterdir()) == [path], "A temporary file remains."
    return "B reads a complete file."


CASES = [
    Case("reader", replace, check, setup=setup, naive=overwrite),
    Case("two writers", replace, check, setup=setup, workers="AC", symmetric=True),
]
MUTANTS = [
    Mutant(
        "python", "copy_permissions(os.stat(path), file.fileno())", "os.chmod(temporary, 0o644)"
    ),
    Mutant(
        "php", "rename($temporary, $path)", "fwrite(fopen($path, 'w'), $text) && unlink($temporary)"
    ),
]
