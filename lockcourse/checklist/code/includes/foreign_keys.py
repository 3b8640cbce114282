def foreign_keys_to(cursor, table):
    """Return each table c with a foreign key to `table` d, and the condition that joins them."""
    cursor.execute(
        # if mysql mariadb
        # This omits tables on which this database account has no privilege.
        """SELECT CONCAT('`', table_schema, '`.`', table_name, '`'),
        GROUP_CONCAT('c.`', column_name, '` = d.`', referenced_column_name, '`' SEPARATOR ' AND ')
        FROM information_schema.key_column_usage
        WHERE referenced_table_schema = DATABASE() AND referenced_table_name = %s
        GROUP BY table_schema, table_name, constraint_name""",
        # elif postgresql
        """SELECT conrelid::regclass,
        string_agg('c.' || quote_ident(c.attname) || ' = d.' || quote_ident(d.attname), ' AND ')
        FROM pg_constraint k, unnest(conkey, confkey) AS pair (own, referenced)
        JOIN pg_attribute c ON c.attnum = own JOIN pg_attribute d ON d.attnum = referenced
        WHERE c.attrelid = conrelid AND d.attrelid = confrelid AND confrelid = %s::regclass
        GROUP BY k.oid, conrelid""",
        # else
        """SELECT '[' || t.name || ']',
        group_concat('c.[' || k.[from] || '] = d.[' || coalesce(k.[to], 'id') || ']', ' AND ')
        FROM sqlite_master t, pragma_foreign_key_list(t.name) k
        WHERE k.[table] = %s COLLATE NOCASE GROUP BY t.name, k.id""",
        # endif
        (table,),
    )
    return cursor.fetchall()
