-- if laravel symfony django
-- Your table. Add the columns and indexes that it lacks.
CREATE TABLE users (
    id BIGINT PRIMARY KEY,
    email VARCHAR(255) NOT NULL
);

-- endif
-- begin excerpt
CREATE TABLE mailings (
    -- if mysql mariadb
    occasion VARBINARY(255) NOT NULL, -- Binary, so that names are case-sensitive.
    -- else
    occasion TEXT NOT NULL,
    -- endif
    recipient_id BIGINT NOT NULL,
    claimed_until BIGINT NOT NULL DEFAULT 0, -- Unix time
    sent_at BIGINT, -- Unix time
    failures INTEGER NOT NULL DEFAULT 0,
    PRIMARY KEY (occasion, recipient_id)
);

CREATE INDEX mailings_by_sent_at ON mailings (sent_at);
-- end excerpt
