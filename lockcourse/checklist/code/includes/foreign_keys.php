<?php

// Lists each table c with a foreign key to the given table d, and the condition that joins them.
// if mysql mariadb
// It omits tables on which this database account has no privilege.
const FOREIGN_KEYS_SQL = "SELECT CONCAT('`', table_schema, '`.`', table_name, '`') AS child,
    GROUP_CONCAT('c.`', column_name, '` = d.`', referenced_column_name, '`' SEPARATOR ' AND ')
    AS link FROM information_schema.key_column_usage
    WHERE referenced_table_schema = DATABASE() AND referenced_table_name = ?
    GROUP BY table_schema, table_name, constraint_name";
// elif postgresql
const FOREIGN_KEYS_SQL = "SELECT conrelid::regclass AS child,
    string_agg('c.' || quote_ident(c.attname) || ' = d.' || quote_ident(d.attname), ' AND ')
    AS link FROM pg_constraint k, unnest(conkey, confkey) AS pair (own, referenced)
    JOIN pg_attribute c ON c.attnum = own JOIN pg_attribute d ON d.attnum = referenced
    WHERE c.attrelid = conrelid AND d.attrelid = confrelid AND confrelid = ?::regclass
    GROUP BY k.oid, conrelid";
// else
const FOREIGN_KEYS_SQL = "SELECT '[' || t.name || ']' AS child,
    group_concat('c.[' || k.[from] || '] = d.[' || coalesce(k.[to], 'id') || ']', ' AND ')
    AS link FROM sqlite_master t, pragma_foreign_key_list(t.name) k
    WHERE k.[table] = ? COLLATE NOCASE GROUP BY t.name, k.id";
// endif
