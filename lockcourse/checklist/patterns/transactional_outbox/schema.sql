-- if laravel
-- if keyed
-- begin excerpt
CREATE TABLE sent_keys (
    id VARCHAR(36) PRIMARY KEY,
    first_sent_at BIGINT NOT NULL -- Unix time
);
-- end excerpt
-- endif
-- else
-- begin excerpt
CREATE TABLE outbox (
    id VARCHAR(32) PRIMARY KEY,
    -- if mysql mariadb
    payload LONGTEXT NOT NULL,
    -- else
    payload TEXT NOT NULL,
    -- endif
    attempts INTEGER NOT NULL DEFAULT 0,
    due_at BIGINT NOT NULL -- Unix time
);

CREATE INDEX outbox_due ON outbox (due_at);
-- end excerpt
-- endif
