<?php

require_once __DIR__ . '/../../../code/includes/transaction.php';

/** Returns false if the like was already in the requested state. */
function setLike(\PDO $db, int $postId, int $userId, bool $liked): bool
{
    // transaction() commits at the end, or rolls back on an error.
    return transaction($db, function () use ($db, $postId, $userId, $liked) {
        // if mysql mariadb
        // Lock the post first, or two votes can deadlock on its foreign key.
        $db->prepare('SELECT id FROM posts WHERE id = ? FOR UPDATE')->execute([$postId]);
        // endif
        if ($liked) {
            $change = insertLike($db, $postId, $userId);
        } else {
            $delete = $db->prepare('DELETE FROM likes WHERE post_id = ? AND user_id = ?');
            $delete->execute([$postId, $userId]);
            $change = -$delete->rowCount();
        }
        if ($change !== 0) { // Of several equal clicks, only one gets here.
            // if mysql mariadb
            // {{lock_parents}}
            // endif
            $db->prepare('UPDATE posts SET like_count = like_count + ? WHERE id = ?')
                ->execute([$change, $postId]);
        }
        return $change !== 0;
    });
}

/** Returns the number of rows inserted. */
function insertLike(\PDO $db, int $postId, int $userId): int
{
    // if mysql mariadb
    $insert = $db->prepare('INSERT INTO likes (post_id, user_id) VALUES (?, ?)');
    try {
        $insert->execute([$postId, $userId]);
    } catch (\PDOException $error) {
        if ($error->errorInfo[1] !== 1062) { // ER_DUP_ENTRY
            throw $error;
        }
        return 0;
    }
    // else
    $insert = $db->prepare(
        'INSERT INTO likes (post_id, user_id) VALUES (?, ?) ON CONFLICT DO NOTHING'
    );
    $insert->execute([$postId, $userId]);
    // endif
    return $insert->rowCount();
}

// supporting code

/** For up and down votes: $value is 1, -1, or 0 to withdraw. The total is their sum. */
function setVote(\PDO $db, int $postId, int $userId, int $value): void
{
    if (abs($value) > 1) {
        throw new \InvalidArgumentException('A vote must be 1, -1 or 0.');
    }
    transaction($db, function () use ($db, $postId, $userId, $value) {
        $key = [$postId, $userId];
        $add = $db->prepare('UPDATE posts SET like_count = like_count + ? WHERE id = ?');
        $add->execute([0, $postId]); // Lock the post before you read the old vote.
        $select = $db->prepare('SELECT value FROM likes WHERE post_id = ? AND user_id = ?');
        $select->execute($key);
        $old = $select->fetchAll(\PDO::FETCH_COLUMN);
        if ($value !== 0) {
            $write = $old
                ? 'UPDATE likes SET value = ? WHERE post_id = ? AND user_id = ?'
                : 'INSERT INTO likes (value, post_id, user_id) VALUES (?, ?, ?)';
            $db->prepare($write)->execute([$value, ...$key]);
        } elseif ($old) {
            $db->prepare('DELETE FROM likes WHERE post_id = ? AND user_id = ?')->execute($key);
        }
        $add->execute([$value - ($old[0] ?? 0), $postId]);
    });
}
