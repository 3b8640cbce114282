<?php

use Doctrine\DBAL\Connection;
use Doctrine\DBAL\Connections\PrimaryReadReplicaConnection;
use Doctrine\ORM\EntityManagerInterface;

/** Call this for each request or message. Pass a connection only if you do not use the ORM. */
function doctrinePdo(EntityManagerInterface|Connection $doctrine): \PDO
{
    $manager = $doctrine instanceof Connection ? null : $doctrine;
    $connection = $manager?->getConnection() ?? $doctrine;
    if ($connection instanceof PrimaryReadReplicaConnection) {
        $connection->ensureConnectedToPrimary();
    }
    $db = $connection->getNativeConnection();
    pdoOwners()[$db] = (object) ['connection' => $connection, 'manager' => $manager];
    return $db;
}

/** The connection and the entity manager to which each PDO belongs. */
function pdoOwners(): \WeakMap
{
    static $owners = new \WeakMap();
    return $owners;
}
