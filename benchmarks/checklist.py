"""Measures the first `checklist()` of a new installation, against rendering its data.

    python benchmarks/checklist.py

It builds a wheel, unpacks it, and counts the CPU time of the call in a new process, first as
installed and then without the data that the build has stored. The goal is a ratio below 0.2.
"""

import subprocess
import sys
import tempfile
import zipfile
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent
CALL = """
import time
from labkit import checklist
start = time.process_time()
checklist()._repr_mimebundle_()
print(time.process_time() - start)
"""


def cpu_seconds(installation: Path) -> float:
    return float(subprocess.check_output([sys.executable, "-c", CALL], cwd=installation))


def main() -> None:
    with tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        build = [sys.executable, "-m", "hatchling", "build", "-t", "wheel", "-d", name]
        subprocess.run(build, cwd=ROOT, check=True, capture_output=True)
        with zipfile.ZipFile(next(folder.glob("*.whl"))) as wheel:
            wheel.extractall(folder)
        installed = cpu_seconds(folder)
        (folder / "lockcourse/checklist/web/page.packed").unlink()
        rendering = cpu_seconds(folder)
    print(f"{installed:.2f} s as installed, {rendering:.2f} s when it renders the data")
    print(f"Ratio: {installed / rendering:.2f}")


if __name__ == "__main__":
    main()
