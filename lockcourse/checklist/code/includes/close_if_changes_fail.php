<?php

use Doctrine\ORM\EntityManagerInterface;

/** Entities keep their changes after a rollback, so a retry would apply them twice. */
function closeIfChangesFail(EntityManagerInterface $em, \Closure $work): mixed
{
    if (!$em->isOpen()) { // The flush would fail only after $work has had its effects.
        throw new \RuntimeException('The EntityManager is closed. Retry the request.');
    }
    $listener = new class ($em) {
        public bool $sawChanges = false;

        public function __construct(private EntityManagerInterface $em)
        {
        }

        public function onFlush(): void
        {
            $unitOfWork = $this->em->getUnitOfWork();
            $this->sawChanges = $this->sawChanges
                || $unitOfWork->getScheduledEntityInsertions()
                || $unitOfWork->getScheduledEntityUpdates()
                || $unitOfWork->getScheduledEntityDeletions()
                || $unitOfWork->getScheduledCollectionUpdates()
                || $unitOfWork->getScheduledCollectionDeletions();
        }
    };
    $em->getEventManager()->addEventListener('onFlush', $listener);
    try {
        return $work();
    } catch (\Throwable $error) {
        $em->getUnitOfWork()->computeChangeSets(); // Finds changes that were not flushed.
        $listener->onFlush();
        if ($listener->sawChanges) {
            $em->close();
        }
        throw $error;
    } finally {
        $em->getEventManager()->removeEventListener('onFlush', $listener);
    }
}
