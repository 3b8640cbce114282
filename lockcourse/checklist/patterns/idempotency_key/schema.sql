-- if charge
-- Your table. Add the columns and indexes that it lacks.
CREATE TABLE orders (
    id BIGINT PRIMARY KEY,
    status VARCHAR(20) NOT NULL, -- Only a 'pending' order is charged.
    total_cents BIGINT NOT NULL
);

-- begin excerpt
CREATE TABLE charge_attempts (
    id VARCHAR(32) NOT NULL PRIMARY KEY, -- The idempotency key
    order_id BIGINT NOT NULL,
    cents BIGINT NOT NULL,
    card_token TEXT NOT NULL, -- The provider's token, never a card number
    status VARCHAR(10) NOT NULL, -- pending, paid, declined, refund_due or refunded
    unseen_by VARCHAR(255), -- The customer, until they see it paid
    created_at BIGINT NOT NULL -- Unix time
);

CREATE INDEX charge_attempts_by_status ON charge_attempts (status, order_id);
CREATE INDEX charge_attempts_by_customer ON charge_attempts (unseen_by);
-- end excerpt
-- else
-- begin excerpt
CREATE TABLE api_calls (
    -- if mysql mariadb
    operation_id VARBINARY(255) PRIMARY KEY, -- Binary, so that IDs are case-sensitive.
    -- else
    operation_id TEXT NOT NULL PRIMARY KEY,
    -- endif
    -- if mysql mariadb
    request LONGTEXT NOT NULL,
    result LONGTEXT, -- NULL until the outcome is known
    -- else
    request TEXT NOT NULL,
    result TEXT, -- NULL until the outcome is known
    -- endif
    created_at BIGINT NOT NULL -- Unix time
);

-- if mysql mariadb
CREATE INDEX api_calls_unfinished ON api_calls (result(1), created_at);
-- else
CREATE INDEX api_calls_unfinished ON api_calls (created_at) WHERE result IS NULL;
-- endif
-- end excerpt
-- endif
