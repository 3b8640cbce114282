-- Your table. Add the columns and indexes that it lacks.
CREATE TABLE oauth_tokens (
    account_id BIGINT PRIMARY KEY,
    access_token TEXT NOT NULL,
    refresh_token TEXT NOT NULL,
    expires_at BIGINT NOT NULL -- Unix time. A column of dates also works.
);
