"""Find conflicts between pyproject.toml, the lock file and a conda environment file.

The files must specify the same version ranges, and the locked versions must lie within them, so
that every installation method allows the same versions. The conda file's `pip:` section must pin
the locked versions.
"""

import re
import tomllib
from collections.abc import Iterator

import yaml
from packaging.requirements import Requirement
from packaging.specifiers import SpecifierSet
from packaging.utils import canonicalize_name
from packaging.version import Version

# Dependencies that have a different name on conda-forge.
CONDA_NAMES = {"matplotlib": "matplotlib-base"}
# Listed only in the conda file: pip, and servers that a pip installation gets in another way.
CONDA_ONLY = {"pip", "redis-server", "postgresql"}
# The line of the `pip:` section that installs Lock Lab itself.
PROJECT = "--editable ."


def disagreements(pyproject: str, lock: str, conda: str) -> list[str]:
    """One line for each contradiction between the texts of the three files."""
    project = tomllib.loads(pyproject)["project"]
    return [*lock_against(project, locked(lock)), *conda_against(project, locked(lock), conda)]


def lock_against(project: dict, versions: dict[str, set[str]]) -> Iterator[str]:
    """Every requirement, those of the extras too, has an allowed version in the lock."""
    for requirement in requirements(project, *project.get("optional-dependencies", {})):
        found = versions.get(canonicalize_name(requirement.name), set())
        if not found:
            yield f"{requirement.name} is not in the lock"
        for version in sorted(found - set(requirement.specifier.filter(found))):
            yield f"the lock has {requirement.name} {version}; asked for is {requirement}"


def conda_against(project: dict, versions: dict[str, set[str]], conda: str) -> Iterator[str]:
    """The conda file has what the notebooks need by pyproject.toml, in the same range."""
    asked, pinned = conda_packages(conda), pip_packages(conda)
    needed = {
        CONDA_NAMES.get(r.name, r.name): r
        for r in requirements(project, "workbook")
        if r.name not in pinned
    }
    for name in sorted(needed.keys() - asked.keys()):
        yield f"{name} is not in the conda file"
    for name in sorted(asked.keys() - needed.keys() - CONDA_ONLY - {"python"}):
        yield f"{name} is only in the conda file"
    for name in sorted(asked.keys() & needed.keys()):
        if asked[name] != needed[name].specifier:
            yield f"{name}: conda{asked[name]}, pyproject.toml{needed[name].specifier}"
    yield from python_against(project, asked.get("python", SpecifierSet()))
    for name, pin in pinned.items():
        if pin not in {f"=={version}" for version in versions.get(name, ())}:
            yield f"the conda file has {name}{pin}; the lock has {sorted(versions.get(name, ()))}"


def python_against(project: dict, asked: SpecifierSet) -> Iterator[str]:
    """Binder listens to `=3.x` only and takes an old Python without it."""
    minor = re.fullmatch(r"==(3\.\d+)\.\*", str(asked))
    if not minor:
        yield f"the conda file must name one Python, such as python=3.12, not '{asked}'"
    elif Version(minor[1]) not in SpecifierSet(project["requires-python"]):
        yield f"the conda file has Python {minor[1]}; pyproject.toml{project['requires-python']}"


def requirements(project: dict, *extras: str) -> list[Requirement]:
    more = [line for extra in extras for line in project["optional-dependencies"][extra]]
    return [Requirement(line) for line in project["dependencies"] + more]


def locked(lock: str) -> dict[str, set[str]]:
    """Name -> versions; a name may have several, for several Pythons."""
    versions: dict[str, set[str]] = {}
    for name, version in re.findall(r"(?m)^([\w.-]+)==([^\s;]+)", lock):
        versions.setdefault(canonicalize_name(name), set()).add(version)
    return versions


def conda_packages(conda: str) -> dict[str, SpecifierSet]:
    """Package -> range, for the packages that come from conda-forge."""
    packages = {}
    for entry in yaml.safe_load(conda)["dependencies"]:
        if isinstance(entry, str):
            name, bounds = re.fullmatch(r"([\w.-]+)\s*(.*)", entry).groups()
            # conda's `=3.12` means any 3.12; everything else is written as pip does.
            packages[name] = SpecifierSet(re.sub(r"^=(?!=)([\d.]+)$", r"==\1.*", bounds))
    return packages


def pip_packages(conda: str) -> dict[str, str]:
    """Package -> version specifier, for the `pip:` section."""
    sections = [entry for entry in yaml.safe_load(conda)["dependencies"] if isinstance(entry, dict)]
    listed = [
        Requirement(line) for section in sections for line in section["pip"] if line != PROJECT
    ]
    return {requirement.name: str(requirement.specifier) for requirement in listed}
