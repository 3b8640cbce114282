-- begin excerpt
CREATE TABLE job_schedules (
    -- if mysql mariadb
    name VARBINARY(255) NOT NULL PRIMARY KEY,
    -- else
    name TEXT NOT NULL PRIMARY KEY,
    -- endif
    next_slot BIGINT NOT NULL, -- The Unix time of the next run.
    failures INT NOT NULL DEFAULT 0,
    failed_at BIGINT NOT NULL DEFAULT 0
);
-- end excerpt
