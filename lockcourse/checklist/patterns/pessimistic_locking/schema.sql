CREATE TABLE teams (
    id BIGINT PRIMARY KEY,
    seats INT NOT NULL
);

CREATE TABLE members (
    team_id BIGINT NOT NULL,
    user_id BIGINT NOT NULL,
    PRIMARY KEY (team_id, user_id)
);
