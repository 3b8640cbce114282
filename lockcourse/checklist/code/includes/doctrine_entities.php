<?php

require_once __DIR__ . '/../includes/close_if_changes_fail.php';

function runAndFlush(\PDO $db, callable $work): mixed
{
    $result = $work();
    pdoOwners()[$db]->manager?->flush();
    return $result;
}

/** wrapInTransaction() closes the manager after any error, which stops a retry of plain SQL. */
function guardEntities(\PDO $db, \Closure $work): mixed
{
    $manager = pdoOwners()[$db]->manager;
    return $manager ? closeIfChangesFail($manager, $work) : $work();
}
