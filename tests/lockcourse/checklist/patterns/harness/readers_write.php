<?php

// The write that a reader adds where a listing's comment invites one.

use Harness\Driver;

#[\Doctrine\ORM\Mapping\Entity, \Doctrine\ORM\Mapping\Table('caller_data')]
class ReadersRow
{
    #[\Doctrine\ORM\Mapping\Id, \Doctrine\ORM\Mapping\Column]
    public int $id;
}

function readersWrite(?object $em): void
{
    static $id = 0;
    if (Driver::$symfony) {
        $row = new ReadersRow();
        $row->id = ++$id;
        ($em ?? Driver::$doctrine)->persist($row);
    } else {
        Driver::sql('INSERT INTO caller_data VALUES (1)');
    }
}
