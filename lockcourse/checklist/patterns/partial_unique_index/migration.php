<?php

// if mysql mariadb
// One statement, so that you can rerun it after it meets duplicates. NULL never conflicts.
// INVISIBLE (MySQL 8.0.23) hides the column from your model, or saving a replicate() would fail.
// if flag
DB::statement('ALTER TABLE addresses
    ADD active TINYINT AS (IF(is_default AND deleted_at IS NULL, 1, NULL)) STORED INVISIBLE,
    ADD UNIQUE INDEX addresses_default (user_id, active)');
// else
DB::statement('ALTER TABLE users
    ADD active TINYINT AS (IF(deleted_at IS NULL, 1, NULL)) STORED INVISIBLE,
    ADD UNIQUE INDEX users_active_email (email, active)');
// endif
// else
// if flag
DB::statement('CREATE UNIQUE INDEX addresses_default ON addresses (user_id)
    WHERE is_default = TRUE AND deleted_at IS NULL');
// else
DB::statement('CREATE UNIQUE INDEX users_active_email ON users (email) WHERE deleted_at IS NULL');
// endif
// endif
