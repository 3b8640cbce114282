CREATE TABLE rooms (
    id BIGINT PRIMARY KEY
);

CREATE TABLE bookings (
    -- if mysql mariadb
    id VARBINARY(255) PRIMARY KEY, -- Binary, so that IDs are case-sensitive.
    -- else
    id TEXT NOT NULL PRIMARY KEY,
    -- endif
    room_id BIGINT NOT NULL,
    starts_at BIGINT NOT NULL, -- Unix time, inclusive.
    ends_at BIGINT NOT NULL -- Unix time, exclusive.
);

CREATE INDEX bookings_room ON bookings (room_id, ends_at);
