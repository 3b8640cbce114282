"""A missing safety check is an error in built-in code, and has a default only in users' code."""

from types import SimpleNamespace

import pytest

from locklab import LabkitError, explore, stores
from locklab.engine.model import resp
from locklab.engine.model.commands import Command
from locklab.engine.model.external import ExternalProgram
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
def test_a_built_in_program_defines_every_member(member):
    assert member in vars(ExternalWorker)


class Counter:
    """A resource and its store, with only the methods that are required."""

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
def test_a_users_store_needs_only_the_required_members(bases):
    members = {"__module__": __name__, "unblocked_replies": (), "served": "an unrelated member"}
    assert search(type("Plain", bases, members)(), add).verdict == HOLDS
    members |= {"unchecked_race": find_overlap, "server_version": "Counter 1"}
    result = search(type("Careful", bases, members)(), add)
    assert result.verdict == "undecided"
    assert "A1 and B1 overlap." in str(result)
    assert "Counter 1" in result.servers


@pytest.mark.parametrize("bases", [(Counter,), (Counter, Store)])
@pytest.mark.parametrize(
    ("members", "message"),
    [
        ({"unblocked_replies": (), "untried": find_overlap}, "`untried`.*`unchecked_race`"),
        ({"served": ()}, "`served`.*`unblocked_replies`"),
    ],
)
def test_a_member_that_the_checker_would_ignore_is_an_error(bases, members, message):
    with pytest.raises(LabkitError, match=f"Your store Old defines {message}"):
        search(type("Old", bases, members | {"__module__": __name__})(), add)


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


@pytest.mark.parametrize(
    ("code", "number", "sqlstate"),
    [("1062/23000", "1062", "23000"), ("2013/", "2013", ""), ("40P01", "", "40P01")],
)
def test_an_sql_error_is_decoded_into_its_parts(code, number, sqlstate):
    error = SqlError.from_reply(encode_error("Error", code, "a/b is taken"))
    assert (error.number, error.sqlstate, error.message) == (number, sqlstate, "a/b is taken")
