<?php

use Doctrine\ORM\Mapping as ORM;
use Doctrine\ORM\Tools\SchemaTool;
use Harness\Driver;

#[ORM\Entity, ORM\Table('tasks')]
class Task
{
    #[ORM\Id, ORM\Column(type: 'bigint')]
    public int $id;
}

#[ORM\Entity, ORM\Table('tasks')]
#[ORM\Index(name: 'tasks_pending', columns: ['done', 'failures', 'id'])]
class MappedTask
{
    #[ORM\Id, ORM\Column(type: 'bigint')]
    public int $id;

    #[ORM\Column(type: 'smallint', options: ['default' => 0])]
    public int $done = 0;

    #[ORM\Column(options: ['default' => 0])]
    public int $failures = 0;
}

/** DoctrineBundle turns `schema_filter` into such a callback. */
function schemaDiff(string $entity, string $filter = '~~'): string
{
    $em = Driver::$doctrine;
    $em->getConnection()->getConfiguration()->setSchemaAssetsFilter(
        fn ($asset) => (bool) preg_match($filter, is_string($asset) ? $asset : $asset->getName()),
    );
    $metadata = [$em->getClassMetadata("App\\$entity")];
    return implode("\n", (new SchemaTool($em))->getUpdateSchemaSql($metadata));
}
