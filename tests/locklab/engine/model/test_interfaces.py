"""A missing safety check is an error in built-in code, and has a default only in users' code."""

import sys
from types import SimpleNamespace

import pytest

from lockcompat.stores.object_store import objects
from locklab import explore, process, stores
from locklab.engine.model import resp
from locklab.engine.model.commands import Command
from locklab.engine.model.external import ExternalProgram, external_programs
from locklab.engine.model.sql_errors import SqlError
from locklab.engine.model.store import Key, Store
from locklab.engine.runtime.handles import create_store
from locklab.engine.search.store_states import StoreStates
from locklab.programs.worker import ExternalWorker
from locklab.stores.sql_commands import encode_error

HOLDS = "holds within bounds"
BUILT_IN = {
    "sqlite": lambda: stores.sqlite("CREATE TABLE t (n INTEGER)"),
    "service": stores.service,
    "redis": stores.redis_server,
    "objects": objects,
}


def search(resource, worker=lambda me: me.redis.incr("n")):
    def setup(lab):
        lab.shared.thing = resource

    return explore(worker, setup=setup, check=lambda lab: None)


@pytest.mark.parametrize("declare", BUILT_IN.values(), ids=BUILT_IN)
def test_a_built_in_store_that_loses_its_race_check_is_an_error(declare, monkeypatch):
    assert search(declare()).verdict == HOLDS
    store = create_store(declare())
    store.close()
    monkeypatch.delattr(type(store), "unchecked_race")
    with pytest.raises(AttributeError, match="unchecked_race"):
        search(declare())


@pytest.mark.server
@pytest.mark.needs("postgresql")
def test_renaming_the_race_check_does_not_turn_undecided_into_holds(monkeypatch):
    from locklab.stores.postgresql.store import Database

    def update_all(me):
        me.shared.thing.execute(f"UPDATE t SET n = n + {ord(me.name)}")

    schema = "CREATE TABLE t (id int PRIMARY KEY, n int)", "INSERT INTO t VALUES (1, 0), (2, 0)"
    assert search(stores.postgres(*schema), update_all).verdict == "undecided"
    monkeypatch.delattr(Database, "unchecked_race")
    with pytest.raises(AttributeError, match="unchecked_race"):
        search(stores.postgres(*schema), update_all)


@pytest.mark.parametrize("member", sorted(ExternalProgram.__abstractmethods__))
def test_a_built_in_program_defines_every_member_and_is_not_adapted(member):
    program = process([sys.executable, "-c", ""])
    assert member in vars(ExternalWorker)
    assert external_programs([program, print, program]) == [program]


class Counter:
    """A resource and its store, with only the methods that every release required."""

    count = 0

    def store(self):
        return type(self)()

    def handle(self, ask, new_session, name):
        return lambda: ask(Command(((b"ADD",),), new_session(), name))

    def execute(self, command, now_ms):
        self.count += 1
        return resp.OK

    def snapshot(self):
        contents = {"count": Key(str(self.count), self.count, None, row=True)}
        return SimpleNamespace(
            fingerprint=self.count, sessions=(), contents=lambda: contents, deadline=lambda: None
        )

    def restore(self, snapshot):
        self.count = snapshot.fingerprint

    def expire(self, now_ms): ...
    def end(self, sessions, now_ms): ...
    def close(self): ...


def add(me):
    me.shared.thing()


def find_overlap(self, states):
    for _, sent in states:
        return f"{' and '.join(sorted(session for session, _ in sent))} overlap."


@pytest.mark.parametrize("bases", [(Counter,), (Counter, Store)])
@pytest.mark.parametrize(
    ("replies", "race_check"), [("unblocked_replies", "unchecked_race"), ("served", "untried")]
)
def test_a_users_store_needs_only_the_released_members(bases, replies, race_check):
    members = {"__module__": __name__, replies: ()}
    assert search(type("Plain", bases, members)(), add).verdict == HOLDS
    members |= {race_check: find_overlap, "server_version": "Counter 1"}
    result = search(type("Careful", bases, members)(), add)
    assert result.verdict == "undecided"
    assert "A1 and B1 overlap." in str(result)
    assert "Counter 1" in result.servers


def test_a_users_store_can_name_its_tables_and_skip_ids():
    class Tables(Counter):
        def snapshot(self):
            committed = SimpleNamespace(tables=[SimpleNamespace(name="Orders")])
            return SimpleNamespace(**vars(super().snapshot()), committed=committed)

        def skip_ids(self, offsets):
            self.count += next(offsets)

    states = StoreStates()
    initial = states.initial_state(lambda _: states.declare("thing", Tables()))
    assert states.table_names == {"orders"}
    assert states.contents(states.skip_ids(initial, iter([7])))["thing.count"].value == 7


def test_a_users_external_program_needs_only_to_be_a_context_manager():
    class Program:
        def __enter__(self): ...
        def __exit__(self, *error): ...
        def __call__(self, me):
            me.redis.incr("n")

    program = Program()
    assert explore(program, check=lambda lab: None).verdict == HOLDS
    program.elsewhere, program.has_database = {"a mail server"}, False
    assert explore(program, check=lambda lab: None).verdict == "undecided"


@pytest.mark.parametrize(
    ("code", "number", "sqlstate"),
    [("1062/23000", "1062", "23000"), ("2013/", "2013", ""), ("40P01", "", "40P01")],
)
def test_an_sql_error_is_decoded_into_its_parts(code, number, sqlstate):
    error = SqlError.from_reply(encode_error("Error", code, "a/b is taken"))
    assert (error.number, error.sqlstate, error.message) == (number, sqlstate, "a/b is taken")
