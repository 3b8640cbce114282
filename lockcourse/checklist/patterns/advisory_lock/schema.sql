-- The lock needs no table. This one stands for the data that it protects.
CREATE TABLE reports (
    name VARCHAR(100) NOT NULL
);
