CREATE TABLE orders (
    id BIGINT PRIMARY KEY,
    details TEXT NOT NULL
);
