-- begin excerpt
CREATE TABLE refreshes (
    -- if mysql mariadb
    name VARBINARY(255) NOT NULL PRIMARY KEY,
    -- else
    name TEXT NOT NULL PRIMARY KEY,
    -- endif
    requested BIGINT NOT NULL DEFAULT 1,
    completed BIGINT NOT NULL DEFAULT 0,
    attempts INT NOT NULL DEFAULT 0,
    attempted_at BIGINT NOT NULL DEFAULT 0 -- Unix time
);
-- end excerpt
