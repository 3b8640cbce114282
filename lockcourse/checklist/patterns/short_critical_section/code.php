<?php

require_once __DIR__ . '/../../code/includes/transaction.php';

const CALCULATION_ATTEMPTS = 5;

/** $calculate may run several times. $save runs once, and must write through $db. */
function updateCart(\PDO $db, int $cartId, callable $calculate, callable $save): void
{
    if ($db->inTransaction()) {
        throw new \RuntimeException('Do not call this inside a transaction.');
    }
    for ($attempt = 0; $attempt < CALCULATION_ATTEMPTS; $attempt++) {
        $contents = readCart($db, $cartId); // A plain SELECT.
        $result = $calculate($contents); // Your slow work, which holds no lock.
        if ($result === false) {
            throw new \RuntimeException('The calculation failed, so nothing was saved.');
        }
        if (saveIfUnchanged($db, $cartId, $contents, $result, $save)) {
            return;
        }
    }
    throw new \RuntimeException("Cart $cartId keeps changing. Nothing was saved, so retry later.");
}

/** Returns false if the cart changed during the calculation. */
function saveIfUnchanged(
    \PDO $db,
    int $cartId,
    string $contents,
    mixed $result,
    callable $save,
): bool {
    return transaction($db, function () use ($db, $cartId, $contents, $result, $save) {
        // if sqlite
        // Writing first acquires SQLite's write lock.
        $db->prepare('UPDATE carts SET contents = contents WHERE id = ?')->execute([$cartId]);
        $query = $db->prepare('SELECT contents FROM carts WHERE id = ?');
        $query->execute([$cartId]);
        // else
        $query = $db->prepare('SELECT contents FROM carts WHERE id = ? FOR UPDATE');
        $query->execute([$cartId]);
        // endif
        $row = $query->fetch(\PDO::FETCH_NUM);
        if (!$row || $row[0] !== $contents) {
            return false; // The input has changed, so the caller calculates again.
        }
        // if mysql mariadb
        // {{lock_parents}}
        // endif
        // {{send_after_commit}}
        if ($save($result) === false) { // Your writes, committed by transaction().
            throw new \RuntimeException('Saving failed, so it was rolled back.');
        }
        return true;
    });
}

// supporting code

/** Returns everything that the calculation depends on. */
function readCart(\PDO $db, int $cartId): string
{
    $query = $db->prepare('SELECT contents FROM carts WHERE id = ?');
    $query->execute([$cartId]);
    $row = $query->fetch(\PDO::FETCH_NUM);
    if (!$row) {
        throw new \RuntimeException("There is no cart $cartId.");
    }
    return $row[0];
}
