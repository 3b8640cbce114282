"""A pytest plugin whose `--on-mysql` option runs only the MariaDB tests, on MySQL instead."""

import os

import pytest

from tests.tiers import needs_of


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--on-mysql", action="store_true", help="run the MariaDB tests on MySQL")


def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    if not config.getoption("on_mysql"):
        return
    from locklab.stores.mysql import installation

    program = installation.find(installation.MYSQL)
    if program is None:
        raise pytest.UsageError(f"--on-mysql needs MySQL. Run: {installation.INSTALL_COMMAND}")
    os.environ[installation.PROGRAM] = program.path
    config.hook.pytest_deselected(items=[item for item in items if not _is_portable(item)])
    items[:] = filter(_is_portable, items)


def _is_portable(item: pytest.Item) -> bool:
    products = needs_of(item) & {"mariadb", "mysql"}
    return products == {"mariadb"} and not item.get_closest_marker("mariadb_only")
