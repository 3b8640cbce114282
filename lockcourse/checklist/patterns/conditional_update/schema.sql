-- if quota
-- Your table. Add the columns and indexes that it lacks.
CREATE TABLE usage_counts (
    user_id BIGINT NOT NULL,
    period_key VARCHAR(10) NOT NULL, -- Such as 2026-03, or 2026-03-14.
    used INT NOT NULL
);

-- begin excerpt
CREATE UNIQUE INDEX usage_counts_period ON usage_counts (user_id, period_key);
-- end excerpt
-- elif coupon
-- Your table. Add the columns and indexes that it lacks.
CREATE TABLE coupons (
    id BIGINT PRIMARY KEY,
    used INT NOT NULL DEFAULT 0,
    max_uses INT -- NULL means no limit.
);
-- else
-- Your table. Add the columns and indexes that it lacks.
CREATE TABLE products (
    id BIGINT PRIMARY KEY,
    stock INT NOT NULL
);
-- endif
