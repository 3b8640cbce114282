"""Tables as SHOW CREATE TABLE and pg_dump print them, and the errors for a bad paste."""

import textwrap

import pytest

from locklab import LabkitError, explore
from tests.locklab.stores.everyday import (
    MARIADB,
    PGLITE,
    POSTGRES,
    declaring,
    on,
    run,
)

USERS = """CREATE TABLE `users` (
  `id` bigint unsigned NOT NULL AUTO_INCREMENT,
  `email` varchar(255) COLLATE utf8mb4_unicode_ci NOT NULL COMMENT 'Is it verified? See: $docs;',
  `created_at` timestamp NULL DEFAULT NULL,
  PRIMARY KEY (`id`),
  UNIQUE KEY `users_email_unique` (`email`)
) ENGINE=InnoDB AUTO_INCREMENT=41 DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_0900_ai_ci;
"""
ORDERS = """CREATE TABLE `orders` (
  `id` bigint(20) unsigned NOT NULL AUTO_INCREMENT,
  `user_id` bigint(20) unsigned NOT NULL,
  `status` enum('new','paid') NOT NULL DEFAULT 'new',
  `is_gift` tinyint(1) NOT NULL DEFAULT '0',
  `total` decimal(8,2) NOT NULL DEFAULT '0.00',
  `options` json DEFAULT NULL,
  `notes` longtext CHARACTER SET utf8mb4 COLLATE utf8mb4_bin CHECK (json_valid(`notes`)),
  `created_at` timestamp NOT NULL DEFAULT CURRENT_TIMESTAMP,
  `updated_at` timestamp NOT NULL DEFAULT current_timestamp() ON UPDATE current_timestamp(),
  PRIMARY KEY (`id`),
  KEY `orders_user_id_foreign` (`user_id`),
  CONSTRAINT `orders_user_id_foreign` FOREIGN KEY (`user_id`) REFERENCES `users` (`id`)
    ON DELETE CASCADE
) ENGINE=InnoDB AUTO_INCREMENT=1207 DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_unicode_ci COMMENT='x';
"""
PG_DUMP = """
SET statement_timeout = 0;
SELECT pg_catalog.set_config('search_path', '', false);
CREATE TABLE public.users (
    id bigint NOT NULL,
    email character varying(255) NOT NULL,
    created_at timestamp(0) without time zone
);
CREATE TABLE public.orders (
    id bigint NOT NULL,
    user_id bigint NOT NULL,
    status character varying(255) DEFAULT 'new'::character varying NOT NULL,
    options jsonb,
    updated_at timestamp(0) without time zone DEFAULT CURRENT_TIMESTAMP NOT NULL,
    CONSTRAINT orders_status_check CHECK (((status)::text = ANY (ARRAY['new'::text, 'paid'::text])))
);
CREATE SEQUENCE public.orders_id_seq START WITH 1207 INCREMENT BY 1 NO MINVALUE NO MAXVALUE CACHE 1;
ALTER SEQUENCE public.orders_id_seq OWNED BY public.orders.id;
ALTER TABLE ONLY public.orders ALTER id SET DEFAULT nextval('public.orders_id_seq'::regclass);
ALTER TABLE ONLY public.users ADD CONSTRAINT users_pkey PRIMARY KEY (id);
ALTER TABLE ONLY public.orders ADD CONSTRAINT orders_pkey PRIMARY KEY (id);
ALTER TABLE ONLY public.orders ADD FOREIGN KEY (user_id) REFERENCES public.users(id);
"""
CURRENT_DUMP = (
    "--\n-- PostgreSQL database dump\n--\n\n\\restrict k3Y\n\nSET transaction_timeout = 0;"
    f"{PG_DUMP}ALTER TABLE public.users OWNER TO forge;\n"
    "GRANT SELECT ON TABLE public.users TO reports;\n\n\\unrestrict k3Y\n"
)
ROWS = "COPY public.users (id, email, created_at) FROM stdin;\n7\to'neil@example.com\t\\N\n\\.\n"
SEED = "INSERT INTO users (id, email, created_at) VALUES (1, 'a@example.com', NOW())"


def order_once(me):
    db = me.shared.db
    me.sleep(3)
    if not db.execute("SELECT id FROM orders WHERE user_id = :user", {"user": 1}).fetchone():
        db.execute("INSERT INTO orders (user_id, options) VALUES (%s, %s)", (1, '{"a": 1}'))


@on(MARIADB, POSTGRES, PGLITE)
@pytest.mark.slow
def test_a_race_in_pasted_tables_is_found(database):
    seen = set()

    def one_order(lab):
        orders = lab.shared.db.execute("SELECT id, status, options, updated_at FROM orders").rows
        seen.update(orders)
        return "two orders" if len(orders) > 1 else None

    tables = USERS + ORDERS if database == "mariadb" else PG_DUMP
    with declaring(database, [tables, SEED]) as setup:
        result = explore(order_once, setup=setup, check=one_order, pauses=0)
    assert result.counterexample.reason == "two orders"
    assert seen == {(id, "new", '{"a": 1}', "2026-01-01 00:00:03") for id in (1207, 1208)}


@on(MARIADB)
def test_a_pasted_table_gives_ids_and_updates_its_timestamp(database):
    def body(db, me):
        order = db.execute("INSERT INTO orders (user_id) VALUES (1)").lastrowid
        me.sleep(60)
        db.execute("UPDATE orders SET is_gift = ? WHERE id = ?", True, order)
        return db.execute("SELECT id, created_at, updated_at FROM orders").rows

    expected = [(1207, "2026-01-01 00:00:00", "2026-01-01 00:01:00")]
    assert run(database, body, [USERS, ORDERS, SEED]) == expected


@on(POSTGRES, PGLITE)
def test_a_current_dump_is_read_like_a_file(database):
    def body(db, me):
        return db.execute("INSERT INTO orders (user_id) VALUES (1) RETURNING id").value

    cleaning = CURRENT_DUMP.replace("CREATE TABLE", "DROP TABLE public.orders; CREATE TABLE", 1)
    assert run(database, body, [cleaning, SEED]) == 1207


@on(POSTGRES)
def test_an_indented_dump_keeps_its_rows_and_a_later_drop_is_not_skipped(database):
    tables = [
        textwrap.indent(CURRENT_DUMP + ROWS, "    "),
        "\\echo\nALTER TABLE users DROP id CASCADE",
    ]
    users = run(database, lambda db, me: db.execute("SELECT * FROM users").rows, tables)
    assert users == [("o'neil@example.com", None)]


@on(POSTGRES)
@pytest.mark.parametrize("join", [list, lambda parts: ["".join(parts)]], ids=["apart", "together"])
def test_part_of_a_dump_may_name_an_owner(database, join):
    tables = join([PG_DUMP, "ALTER TABLE public.users OWNER TO forge;"])
    assert run(database, lambda db, me: db.execute("SELECT * FROM users").rows, tables) == []


def load_error(database, *tables):
    with pytest.raises(LabkitError) as caught:
        run(database, lambda db, me: None, tables)
    return str(caught.value)


@on(MARIADB)
@pytest.mark.parametrize(
    ("tables", "advice"),
    [
        (ORDERS, "delete the foreign key"),
        (ORDERS + USERS, "add it or move it up"),
        (USERS.rstrip(";\n") + "\n" + ORDERS, "end each table with a semicolon"),
        ("Table: users\nCreate Table: " + USERS, "Remove any headings"),
        (USERS.replace("0900_ai_ci", "9999_ai_ci"), "such as utf8mb4_unicode_ci"),
    ],
    ids=["no parent", "wrong order", "no semicolon", "heading", "collation"],
)
def test_a_bad_paste_into_mysql_says_what_to_do(database, tables, advice):
    assert advice in load_error(database, tables)


@on(POSTGRES, PGLITE)
@pytest.mark.parametrize(
    ("tables", "advice"),
    [
        (USERS, "declare the database with mysql(...)"),
        ("CREATE TABLE t (id INT AUTO_INCREMENT PRIMARY KEY)", "BIGSERIAL"),
        ("CREATE TABLE t (id INT PRIMARY KEY) ENGINE=InnoDB", "as on the website"),
        ("CREATE TABLE t (id INT PRIMARY KEY, at DATETIME)", "TIMESTAMP for DATETIME"),
        ("CREATE TABLE t (id INT REFERENCES users (id))", "delete the foreign key"),
        (PG_DUMP + "GRANT ALL ON public.users TO forge;", "Remove the statements with GRANT"),
        ("\restrict k3Y\n" + PG_DUMP, "Paste it into a raw string"),
        (CURRENT_DUMP.replace("REFERENCES public.", "REFERENCES old_"), "delete the foreign key"),
        (CURRENT_DUMP + "\\gexec", "postgres(): statement 1, line 33: the client command"),
        ("SELECT 1 \\ 2", 'statement 1, "SELECT 1 \\ 2", fails: syntax error'),
    ],
    ids=[
        *("backticks", "auto_increment", "engine", "datetime", "no parent", "grant"),
        *("not raw", "no parent in a dump", "psql", "stray backslash"),
    ],
)
def test_a_bad_paste_into_postgresql_says_what_to_do(database, tables, advice):
    assert advice in load_error(database, tables)


@on(POSTGRES)
def test_a_statement_after_a_dump_keeps_its_number(database):
    assert 'statement 2, "SELEC 1", fails' in load_error(database, CURRENT_DUMP, "SELEC 1")


@on(POSTGRES)
def test_a_typing_mistake_is_not_taken_for_mysql(database):
    assert "mysql" not in load_error(database, "CREATE TABLE t (id INT PRIMARY KY)")


@on(POSTGRES, PGLITE)
def test_backticks_in_a_query_are_explained(database):
    with pytest.raises(Exception, match="does not accept MySQL's backticks"):
        run(database, lambda db, me: db.execute("SELECT `id` FROM `item`"))
