<?php

use Doctrine\ORM\EntityManagerInterface;

function runAndFlush(\PDO $db, callable $work): mixed
{
    $result = $work();
    pdoOwners()[$db]->manager?->flush();
    return $result;
}

/**
 * Closes the entity manager if $work changes entities and then fails. They keep those changes
 * after the rollback, so a retry would apply them twice. Doctrine's wrapInTransaction() closes it
 * after any failure, which would also prevent a retry of plain SQL.
 */
function guardEntities(\PDO $db, callable $work): mixed
{
    if (!$manager = pdoOwners()[$db]->manager) {
        return $work();
    }
    if (!$manager->isOpen()) { // The flush would fail only after $work has had its effects.
        throw new \RuntimeException('The EntityManager is closed. Retry the request or message.');
    }
    $changes = new EntityChanges($manager);
    $manager->getEventManager()->addEventListener('onFlush', $changes);
    try {
        return $work();
    } catch (\Throwable $error) {
        if ($changes->exist()) {
            $manager->close();
        }
        throw $error;
    } finally {
        $manager->getEventManager()->removeEventListener('onFlush', $changes);
    }
}

/** Notices changes to entities, whether or not they have been flushed. */
final class EntityChanges
{
    private bool $seen = false;

    public function __construct(private EntityManagerInterface $manager)
    {
    }

    public function onFlush(): void
    {
        $unitOfWork = $this->manager->getUnitOfWork();
        $this->seen = $this->seen
            || $unitOfWork->getScheduledEntityInsertions()
            || $unitOfWork->getScheduledEntityUpdates()
            || $unitOfWork->getScheduledEntityDeletions()
            || $unitOfWork->getScheduledCollectionUpdates()
            || $unitOfWork->getScheduledCollectionDeletions();
    }

    public function exist(): bool
    {
        $this->manager->getUnitOfWork()->computeChangeSets();
        $this->onFlush();
        return $this->seen;
    }
}
