<?php

use Symfony\Component\Mailer\SentMessage;
use Symfony\Component\Messenger\Envelope;

/**
 * Calls your code, and throws unless it succeeded. Return the result of your mailer, queue or HTTP
 * client, or a boolean. Return nothing only if every failure throws, which an HTTP 500 may not.
 */
function callOrThrow(callable $callback, mixed ...$arguments): void
{
    $result = $callback(...$arguments);
    $isResponse = is_object($result) && method_exists($result, 'getStatusCode');
    $status = $isResponse ? $result->getStatusCode() : null;
    $succeeded = match (true) {
        is_bool($result) => $result,
        $status !== null => $status >= 200 && $status < 300,
        $result === null, $result instanceof SentMessage, $result instanceof Envelope => true,
        default => throw new UnclearResult($result),
    };
    if (!$succeeded) {
        $answer = $status === null ? 'a failure' : "HTTP status $status";
        throw new \RuntimeException("The callback returned $answer.");
    }
}

/** A result that can mean either success or failure, such as the body of a response. */
final class UnclearResult extends \LogicException
{
    public function __construct(public mixed $result)
    {
        $type = get_debug_type($result);
        parent::__construct("The callback's result ($type) is unclear. Return true or false.");
    }
}
