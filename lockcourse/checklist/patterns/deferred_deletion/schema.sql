-- Your table. Add the columns and indexes that it lacks.
CREATE TABLE assets (
    id BIGINT PRIMARY KEY
);

-- begin excerpt
-- The status is active, retired or deleted. A failed deletion makes it retrying, then failed.
ALTER TABLE assets ADD status VARCHAR(10) NOT NULL DEFAULT 'active';
ALTER TABLE assets ADD delete_after BIGINT;
CREATE INDEX assets_to_purge ON assets (status, delete_after);

CREATE TABLE asset_uses (
    asset_id BIGINT NOT NULL,
    -- if mysql mariadb
    used_by VARBINARY(255) NOT NULL,
    -- else
    used_by TEXT NOT NULL,
    -- endif
    PRIMARY KEY (asset_id, used_by)
);
-- end excerpt
