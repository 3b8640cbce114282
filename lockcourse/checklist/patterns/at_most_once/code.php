<?php

require_once __DIR__ . '/../../code/includes/call_or_throw.php';
require_once __DIR__ . '/../../code/includes/report_error.php';

// if direct
/** Your call returns its mailer's or HTTP client's result. With an SDK, return true on success. */
function claimAndSend(\PDO $db, object $client, string $id, string $payload): string
{
    if ($db->inTransaction()) { // A rollback would undo the claim, but not the call.
        throw new \LogicException('Do not call this inside a transaction.');
    }
    try {
        $db->prepare(
            "INSERT INTO deliveries (id, payload, status, changed_at) VALUES (?, ?, 'sending', ?)"
        )->execute([$id, $payload, time()]);
    } catch (\PDOException $error) {
        $select = $db->prepare('SELECT status FROM deliveries WHERE id = ?');
        $select->execute([$id]);
        $status = $select->fetchColumn() ?: throw $error; // Without a row, it was no duplicate.
        return $status === 'sent' ? 'sent' : 'unconfirmed';
    }
    // Only one worker ever gets here. A crash or error leaves 'sending' for a person to check.
    // Send directly, with your client's retries turned off, because a retry or a queued send
    // bypasses the claim.
    callOrThrow(fn () => $client->send($payload)); // Your mailer or HTTP client.
    // Save the reply and make your other database changes here, where no repeat runs them.
    // if mysql mariadb
    // Make those changes in one transaction.
    // if companion
    // {{lock_parents}}
    // else
    // {{lock_parents}}
    // endif
    // endif
    $db->prepare("UPDATE deliveries SET status = 'sent' WHERE id = ?")->execute([$id]);
    return 'sent';
}
// else
/** Call this first, in your change's transaction if there is one. A known ID changes nothing. */
function recordDelivery(\PDO $db, string $deliveryId, string $payload): void
{
    $db->prepare(
        'INSERT INTO deliveries (id, payload, changed_at) VALUES (?, ?, ?)'
        // if mysql mariadb
        . ' ON DUPLICATE KEY UPDATE id = id'
        // else
        . ' ON CONFLICT (id) DO NOTHING'
        // endif
    )->execute([$deliveryId, $payload, time()]);
}

/**
 * $send($payload) makes your call, and returns the mailer's or HTTP client's result.
 * Send directly, with your client's retries turned off, because a retry or a queued send
 * bypasses the claim.
 *
 * The scheduler sends a 'pending' row even if you cancel your own record. So before you cancel
 * or replace an unfinished call, as with a new checkout, set its status to 'cancelled' where it
 * is still 'pending'. If that changes no row, refuse, because the call may have been made.
 *
 * {{finished_later}}
 * So make your own writes in $send, after your call.
// if mysql mariadb
 * Make those changes in one transaction.
// if companion
 * {{lock_parents}}
// else
 * {{lock_parents}}
// endif
// endif
 */
function sendAtMostOnce(\PDO $db, string $deliveryId, callable $send): string
{
    if ($db->inTransaction()) {
        throw new \LogicException('Do not call this inside a transaction.');
    }
    $select = $db->prepare('SELECT payload, status FROM deliveries WHERE id = ?');
    $select->execute([$deliveryId]);
    [$payload, $status] = $select->fetchAll(\PDO::FETCH_NUM)[0]
        ?? throw new \LogicException("Record delivery $deliveryId before sending it.");
    $claim = $db->prepare(
        "UPDATE deliveries SET status = 'sending', changed_at = ?
         WHERE id = ? AND status = 'pending'"
    );
    $claim->execute([time(), $deliveryId]); // Commits before anything is sent.
    if ($claim->rowCount() === 0) { // It was claimed before.
        return $status === 'sent' ? 'sent' : 'unconfirmed';
    }
    // Only one worker ever gets here.
    callOrThrow($send, $payload); // A crash or error leaves 'sending' for a person to check.
    $db->prepare("UPDATE deliveries SET status = 'sent' WHERE id = ?")->execute([$deliveryId]);
    return 'sent';
}
// endif

// supporting code

const STALLED_AFTER_SECONDS = 600;

// if direct
// else
/**
 * Schedule this for each kind of ID, unless a late call would do harm.
 * It sends the rows left 'pending' whose ID starts with $prefix. Alert a person to the IDs that
 * it returns, which are stuck in 'sending'. Never reset them automatically, because some went
 * through.
 */
function resumeDeliveries(\PDO $db, string $prefix, callable $send): array
{
    foreach (stalledDeliveries($db) as [$id]) {
        try {
            if (str_starts_with($id, $prefix)) {
                sendAtMostOnce($db, $id, $send);
            }
        } catch (\Throwable $error) {
            reportError("Delivery $id failed.", $error);
            break; // In an outage, every further row would get stuck in 'sending' too.
        }
    }
    $stuck = $others = [];
    foreach (stalledDeliveries($db) as [$id, $status]) {
        if ($status === 'sending') {
            $stuck[] = $id;
        } elseif (!str_starts_with($id, $prefix)) {
            $others[] = $id;
        }
    }
    if ($others) {
        $message = "Check that a job resumes IDs like $others[0]. Never send them by hand.";
        reportError('Deliveries are waiting.', new \RuntimeException($message));
    }
    return $stuck;
}
// endif

/** Alert on these [ID, status] pairs. 'pending' was never sent, and 'sending' needs a person. */
function stalledDeliveries(\PDO $db): array
{
    $select = $db->prepare(
        "SELECT id, status FROM deliveries WHERE status IN ('pending', 'sending')"
        . ' AND changed_at <= ?'
    );
    $select->execute([time() - STALLED_AFTER_SECONDS]);
    return $select->fetchAll(\PDO::FETCH_NUM);
}
