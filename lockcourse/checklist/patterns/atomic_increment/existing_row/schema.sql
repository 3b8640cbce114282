-- Your table. Add the columns and indexes that it lacks.
CREATE TABLE posts (
    id BIGINT PRIMARY KEY,
    views BIGINT NOT NULL DEFAULT 0
);
