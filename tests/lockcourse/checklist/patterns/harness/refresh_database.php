<?php

// Laravel's own RefreshDatabase trait, on tables that already exist.

use Illuminate\Foundation\Testing\{RefreshDatabase, RefreshDatabaseState};
use Illuminate\Support\Facades\DB;

final class FeatureTest
{
    use RefreshDatabase;

    public \Closure $tearDown;

    public function __construct(public object $app)
    {
        RefreshDatabaseState::$migrated = true;
        $this->refreshDatabase();
    }

    /** The harness gives every connection the name ":memory:". */
    protected function usingInMemoryDatabase(): bool
    {
        return false;
    }

    protected function beforeApplicationDestroyed(\Closure $callback): void
    {
        $this->tearDown = $callback;
    }
}

function beginFeatureTest(): void
{
    app()->isTesting = true;
    DB::setEventDispatcher(app('events'));
    new FeatureTest(app());
}
