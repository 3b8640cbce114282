-- Your table. Add the columns and indexes that it lacks.
CREATE TABLE oauth_tokens (
    account_id BIGINT PRIMARY KEY,
    access_token TEXT NOT NULL,
    refresh_token TEXT NOT NULL,
    -- Dates also work, but only if the application and the connection both use UTC.
    expires_at BIGINT NOT NULL -- Unix time.
);
