CREATE TABLE products (
    id BIGINT PRIMARY KEY,
    stock INT NOT NULL
);
