CREATE TABLE number_series (
    name VARCHAR(100) NOT NULL PRIMARY KEY,
    last_number BIGINT NOT NULL
);

CREATE TABLE invoices (
    order_id BIGINT PRIMARY KEY,
    series VARCHAR(100) NOT NULL,
    number BIGINT NOT NULL
);

CREATE UNIQUE INDEX invoices_number ON invoices (series, number);
