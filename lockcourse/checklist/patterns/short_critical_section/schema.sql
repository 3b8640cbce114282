CREATE TABLE carts (
    id BIGINT PRIMARY KEY,
    contents TEXT NOT NULL
);
