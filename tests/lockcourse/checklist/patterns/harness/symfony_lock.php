<?php

// The Predis client for Symfony's locks, with commands that wait for the scheduler.

namespace Harness;

use Predis\Command\CommandInterface;
use Symfony\Component\Lock\Exception\{LockAcquiringException, LockExpiredException};
use Symfony\Component\Lock\{LockFactory, Store\RedisStore};

require_once 'Predis/autoload.php';
require_once 'Symfony/Component/Lock/autoload.php';
require_once 'Symfony/Component/Messenger/autoload.php';

final class GatedPredis extends \Predis\Client
{
    public function executeCommand(CommandInterface $command)
    {
        $words = [$command->getId(), ...array_slice($command->getArguments(), 0, 3)];
        return step('redis', $words, fn () => parent::executeCommand($command));
    }
}

function predisClient(array $settings): GatedPredis
{
    $client = new GatedPredis(array_filter([
        'scheme' => isset($settings['path']) ? 'unix' : 'tcp',
        'database' => $settings['db'] ?? 0,
        'read_write_timeout' => $settings['timeout'] ?? 60,
    ] + $settings));
    $factory = new LockFactory(new RedisStore($client));
    // Load the scripts now, so that every schedule has the same steps.
    $lock = $factory->createLock(uniqid('warm-up'));
    $lock->acquire();
    $lock->release();
    $client->del('symfony_check_support_time');
    return $client;
}

/** Symfony throws if a pause outlasts the TTL inside acquire() or refresh(). The job is retried. */
function callWithLocks(callable $function, array $arguments): mixed
{
    try {
        return $function(Driver::$predis, ...$arguments);
    } catch (LockAcquiringException $error) {
        for ($cause = $error; $cause; $cause = $cause->getPrevious()) {
            if ($cause instanceof LockExpiredException) {
                return callWithLocks($function, $arguments);
            }
        }
        throw $error;
    }
}
