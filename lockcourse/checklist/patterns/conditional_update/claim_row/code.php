<?php

/** Returns false if the item is already claimed, or does not exist. */
function claimItem(\PDO $db, int $itemId, int $userId): bool
{
    $update = $db->prepare('UPDATE items SET claimed_by = ? WHERE id = ? AND claimed_by IS NULL');
    $update->execute([$userId, $itemId]);
    return $update->rowCount() === 1; // False: another request was first, so grant nothing.
}

// if confirm
/** Call this whenever claimItem() refuses, because that may be the winner's own retry. */
function itemIsTheirs(\PDO $db, int $itemId, int $userId): bool
{
    // {{own_retry}}
    // if sqlite
    $own = $db->prepare('SELECT 1 FROM items WHERE id = ? AND claimed_by = ?');
    // else
    // {{read_the_claim}}
    $own = $db->prepare('SELECT 1 FROM items WHERE id = ? AND claimed_by = ? FOR UPDATE');
    // endif
    $own->execute([$itemId, $userId]);
    return $own->fetchAll() !== [];
}
// endif
