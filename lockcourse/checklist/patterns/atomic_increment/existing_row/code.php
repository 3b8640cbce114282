<?php

/** Adds $delta, which may be negative. Throws if there is no such post. */
function addViews(\PDO $db, int $postId, int|float $delta): void
{
    if (!is_int($delta)) { // An int parameter would cut off a fraction.
        throw new \InvalidArgumentException('Pass a whole number, such as cents.');
    }
    $update = $db->prepare('UPDATE posts SET views = COALESCE(views, 0) + ? WHERE id = ?');
    $update->execute([$delta, $postId]);
    if ($update->rowCount() === 0 && $delta !== 0) {
        throw new \RuntimeException("Post $postId has no counter, so nothing was added.");
    }
}
