<?php
// Chapter 07: fix refund(). Save this file, and then run the exercise's cell again.
// The grader shows what you echo. $db is PDO, and Laravel is not loaded.
// The table is refunds(id, order_id, state).

/**
 * Pays a refund of 10. Returns 'ack', or 'requeue' to run again later.
 * The queue limits the attempts, and keeps the failed job for a person to check.
 */
function refund(\PDO $db, string $providerUrl, int $orderId, int $refundId): string
{
    $claim = $db->prepare("UPDATE refunds SET state = 'done' WHERE id = ? AND state = 'pending'");
    $claim->execute([$refundId]);
    if ($claim->rowCount() === 1) {
        sendRefund($providerUrl, 10);
    }
    return 'ack';
}

// The rest is the client for the provider's API. You do not need to change it.

/** The provider may have processed the request, or may still do so. */
final class OutcomeUnknown extends \RuntimeException {}

/** Pays a refund. Requests with the same idempotency key are paid once within 24 hours. */
function sendRefund(string $providerUrl, int $amount, ?string $idempotencyKey = null): void
{
    $headers = ['Content-Type: application/json'];
    if ($idempotencyKey !== null) {
        $headers[] = "Idempotency-Key: $idempotencyKey";
    }
    $body = json_encode(['amount' => $amount]);
    $status = httpStatus('POST', "$providerUrl/refunds", $headers, $body);
    if ($status !== 200) {
        throw new \RuntimeException("The provider rejected the refund with status $status.");
    }
}

/** Returns whether a refund has been paid under this idempotency key so far. */
function refundExists(string $providerUrl, string $idempotencyKey): bool
{
    $status = httpStatus('GET', "$providerUrl/refunds/" . rawurlencode($idempotencyKey));
    return match ($status) {
        200 => true,
        404 => false,
        default => throw new \RuntimeException("The lookup failed with status $status."),
    };
}

/** Sends one request. Throws OutcomeUnknown after a timeout or a server error. */
function httpStatus(string $method, string $url, array $headers = [], string $body = ''): int
{
    $context = stream_context_create(['http' => [
        'method' => $method,
        'header' => $headers,
        'content' => $body,
        'timeout' => 10,
        'ignore_errors' => true, // Otherwise, a 404 would look like a timeout.
    ]]);
    $response = @fopen($url, 'r', false, $context);
    if ($response === false) {
        throw new OutcomeUnknown('The provider did not reply.');
    }
    $statusLine = stream_get_meta_data($response)['wrapper_data'][0];
    fclose($response);
    $status = (int) explode(' ', $statusLine)[1];
    return $status < 500 ? $status : throw new OutcomeUnknown("The provider replied $statusLine.");
}
