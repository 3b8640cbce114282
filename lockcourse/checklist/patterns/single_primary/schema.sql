-- The check needs no table. This one stands for your data.
CREATE TABLE seat_sales (
    seat INT NOT NULL,
    site VARCHAR(20) NOT NULL
);
