-- The tables of outbox.php, for MySQL.
CREATE TABLE orders (id BIGINT PRIMARY KEY);
CREATE TABLE outbox (
    id         VARCHAR(64) PRIMARY KEY,
    order_id   BIGINT NOT NULL,
    amount     INT NOT NULL,
    state      ENUM('pending', 'done') NOT NULL DEFAULT 'pending',
    created_at TIMESTAMP NOT NULL DEFAULT CURRENT_TIMESTAMP,
    INDEX (state, created_at)
);
