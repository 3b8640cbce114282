<?php
// Follows the advice that first screens give in words, and prints which recipes name each form.

use Illuminate\Database\Eloquent\{Model, SoftDeletes};
use Illuminate\Database\{QueryException, UniqueConstraintViolationException as Duplicate};

class Item extends Model
{
    use SoftDeletes;

    protected $guarded = [];
    protected $casts = ['settings' => 'array'];
}

class_alias(Item::class, 'Profile');

/** Runs the snippet that the recipes show in place of a listing. */
function snippet(string $listing, mixed ...$variables): void
{
    extract($variables);
    eval(json_decode(getenv('SNIPPETS'), true)[$listing]);
}

/** Once armed, executes the next write and then reports a lost connection. */
class LostReply extends PDOStatement
{
    public static bool $armed = false;

    public function execute(?array $params = null): bool
    {
        $result = parent::execute($params);
        if (self::$armed && !str_starts_with($this->queryString, 'select')) {
            self::$armed = false;
            throw new PDOException('Lost connection');
        }
        return $result;
    }
}

function withLostReply(Closure $write): ?Throwable
{
    DB::getPdo()->setAttribute(PDO::ATTR_STATEMENT_CLASS, [LostReply::class]);
    LostReply::$armed = true;
    return thrown($write);
}

/** Returns the result of $second, which must wait for another process's uncommitted $first. */
function race(Closure $first, ?Closure $second = null, ?Closure $beforeCommit = null): mixed
{
    DB::disconnect(); // The processes must not share a connection.
    [$parent, $child] = stream_socket_pair(STREAM_PF_UNIX, STREAM_SOCK_STREAM, 0);
    $rival = pcntl_fork();
    pcntl_alarm(60); // Ends both processes if they block each other.
    if ($rival === 0) {
        $waiters = DB::getDriverName() === 'mysql'
            ? "SELECT 1 FROM information_schema.innodb_trx WHERE trx_state = 'LOCK WAIT'"
            : 'SELECT 1 FROM pg_locks WHERE NOT granted';
        DB::transaction(function () use ($first, $beforeCommit, $child, $waiters, &$waited) {
            $first();
            fwrite($child, '.');
            for ($polls = 0; !$waited && $polls < 200; $polls++) {
                usleep(110_000); // InnoDB refreshes its table only after 100 ms without a read.
                $waited = DB::select($waiters);
            }
            $beforeCommit?->__invoke();
        }, 5);
        exit($waited ? 0 : 1);
    }
    fclose($child);
    same('.', fread($parent, 1));
    $result = ($second ?? $first)();
    pcntl_waitpid($rival, $status);
    pcntl_alarm(0);
    same(0, $status, 'The rival failed, or nothing waited for it.');
    return $result;
}

/** Runs a case on a table that has the items 1 and 2, each with a value of 1. */
function advice(array $recipesByForm, Closure $case): void
{
    DB::table('items')->delete();
    Item::insert([['id' => 1, 'code' => 'a'], ['id' => 2, 'code' => 'b']]);
    $case();
    $GLOBALS['forms'][] = $recipesByForm;
}

function values(string $column = 'value'): array
{
    return DB::table('items')->orderBy('id')->pluck($column)->all();
}

if (DB::getDriverName() === 'pgsql') { // The tests' server waits an hour before it checks.
    DB::statement('ALTER DATABASE ' . DB::getDatabaseName() . " SET deadlock_timeout = '50ms'");
}
config(['database.redis.cache' => json_decode(getenv('REDIS_ADDRESS'), true)]);
Schema::create('items', function ($table) {
    $table->id()->from(10);
    $table->string('code')->nullable()->unique();
    $table->string('status')->default('pending');
    $table->integer('value')->default(1);
    $table->integer('owner')->nullable();
    $table->json('settings')->nullable();
    $table->string('result')->nullable();
    $table->integer('expires_at')->default(1);
    $table->timestamps();
    $table->softDeletes();
});

advice(['increment(' => 'counter_loses_increments'], function () {
    $item = Item::find(1);
    race(fn () => DB::transaction(fn () => $item->increment('value')));
    $item->update(['status' => 'seen']); // This must not save the model's outdated number.
    same([3, 1], values());
    withLostReply(fn () => DB::transaction(fn () => Item::whereKey(2)->increment('value')));
    same([3, 1], values());
    withLostReply(fn () => Item::whereKey(2)->increment('value'));
    same([3, 3], values(), 'Without the transaction, Laravel adds twice.');
});

advice(['decrement(' => 'balance_overdrawn'], function () {
    $take = fn ($n) => Item::where('id', 1)->where('value', '>=', $n)->decrement('value', $n);
    same([0, [0, 1]], [race(fn () => DB::transaction(fn () => $take(1))), values()]);
    Item::find(1)->where('value', '>=', 1)->decrement('value', 1);
    same([0, 0], values(), 'Without the ID, even a loaded model takes from other rows.');
});

advice(["update(['status'" => 'send_at_most_once email_sent_twice'], function () {
    $claim = fn ($id) => Item::where(['id' => $id, 'status' => 'pending'])
        ->update(['status' => 'sending']);
    same(0, race(fn () => same(1, $claim(1)), fn () => $claim(1)));
    same(null, withLostReply(fn () => same(0, $claim(2), 'The repeated claim sends nothing.')));
    same(['sending', 'sending'], values('status'));
});

advice(['update(' => 'task_started_by_requests'], function () {
    $slot = fn () => Item::where(['code' => 'a', 'value' => 1])->update(['value' => 60]);
    $due = fn () => Item::where('code', 'b')->where('value', '<=', 30)->update(['value' => 90]);
    same(0, race(fn () => same(1, $slot()), fn () => DB::transaction($slot)));
    same([0, [60, 90]], [race(fn () => same(1, $due()), $due), values()]);
});

advice(["where('version'" => 'older_update_wins webhooks_out_of_order'], function () {
    $apply = fn ($version) => Item::where('id', 1)->where('value', '<', $version)
        ->update(['status' => "v$version", 'value' => $version]);
    same(0, race(fn () => $apply(3), fn () => $apply(2)));
    same([1, 0], [race(fn () => $apply(4), fn () => $apply(5)), $apply(5)]);
    same(['v5', 'pending'], values('status'));
});

advice(['lockForUpdate(' => 'derived_total_wrong lock_has_no_effect'], function () {
    race(fn () => DB::transaction(function () {
        $parent = Item::lockForUpdate()->findOrFail(1);
        Item::create(['owner' => 1, 'value' => 5]);
        $parent->update(['value' => Item::where('owner', 1)->sum('value')]);
    }));
    $parent = Item::find(1);
    same([10, []], [$parent->value, DB::pretend(fn () => $parent->lockForUpdate())]);
});

advice(['upsert(' => 'import_duplicates session_data_lost'], function () {
    Item::find(2)->delete();
    Item::saving(fn () => throw new LogicException('A model event ran.'));
    $import = fn ($value, ...$codes) => DB::transaction(fn () => Item::upsert(
        array_map(fn ($code) => ['code' => $code, 'value' => $value, 'status' => 'new'], $codes),
        'code',
        ['value'],
    ));
    race(fn () => $import(2, 'a', 'b', 'c'), fn () => $import(3, 'b', 'c'));
    same([[2, 3, 3], ['pending', 'pending', 'new']], [values(), values('status')]);
    same(true, Item::withTrashed()->find(2)->trashed());
    $repeated = thrown(fn () => $import(4, 'a', 'a'));
    same(DB::getDriverName() === 'pgsql', $repeated instanceof QueryException);
    Item::flushEventListeners();
});

advice(['settings->theme' => 'json_field_overwritten'], function () {
    $set = fn ($key, $value) => Item::whereKey(1)->update(["settings->$key" => $value]);
    foreach ([null, []] as $empty) {
        Item::find(1)->update(['settings' => $empty]);
        thrown(fn () => $set('theme', 'dark'));
        same($empty, Item::find(1)->settings);
    }
    Item::find(1)->update(['settings' => ['font' => 'serif']]);
    $outdated = Item::find(1);
    foreach (['dark', 7, false, null] as $value) {
        race(fn () => $set('font', $value), fn () => $set('theme', $value));
        same(['font' => $value, 'theme' => $value], Item::find(1)->settings);
    }
    $outdated->update(['settings->theme' => 'light']);
    same('serif', Item::find(1)->settings['font'], 'A model saves the whole column.');
});

advice(['whereRaw(' => 'json_field_overwritten'], function () {
    foreach ([[null, 'dark'], [[], 7], [['theme' => 'light'], false]] as [$before, $value]) {
        Item::find(1)->update(['settings' => $before]);
        $set = fn () => snippet('partial_update/json_key', id: 1, value: $value);
        race(fn () => [$set(), Item::whereKey(1)->update(['settings->font' => 'serif'])], $set);
        same(['font' => 'serif', 'theme' => $value], Arr::sortRecursive(Item::find(1)->settings));
    }
    same(null, Item::find(2)->settings);
});

advice(['->save()' => 'slow_result_overwrites'], function () {
    $save = fn () => snippet('partial_update/changed_columns', id: 1, result: 'done');
    race(fn () => Item::whereKey(1)->update(['value' => 5]), $save);
    same([[5, 1], ['done', null]], [values(), values('result')]);
});

advice([
    'sharedLock()->createOrFirst(' => 'duplicate_key_error one_active_record '
        . 'duplicates_already_exist find_or_create_duplicates import_duplicates',
], function () {
    same(false, race(fn () => Item::firstOrCreate(['code' => 'c']))->wasRecentlyCreated);
    $isOpen = "status = 'open' AND deleted_at IS NULL";
    if (DB::getDriverName() === 'mysql') {
        Schema::table('items', function ($table) use ($isOpen) {
            $table->tinyInteger('active')->nullable()->storedAs("IF($isOpen, 1, NULL)");
            $table->unique(['owner', 'active']);
        });
    } else {
        DB::statement("CREATE UNIQUE INDEX ON items (owner) WHERE $isOpen");
    }
    $open = ['owner' => 7, 'status' => 'open'];
    Item::create(['status' => 'closed'] + $open);
    $find = fn () => Item::firstWhere($open) ?? Item::sharedLock()->createOrFirst($open);
    $inTransaction = fn () => DB::transaction($find, attempts: 3);
    foreach ([fn () => Item::firstOrCreate($open), $inTransaction] as $findOrCreate) {
        $loser = race($findOrCreate);
        same([Item::where($open)->sole()->id, false], [$loser->id, $loser->wasRecentlyCreated]);
        $loser->delete();
    }

    // An existing row stays unlocked. With shared locks, two requests that update it would deadlock.
    $id = Item::create($open)->id;
    DB::transaction(function () use ($find, $id) {
        same($id, $find()->id);
        $other = DB::connectUsing('other', Arr::except(DB::getConfig(), 'name'), force: true);
        same($id, $other->table('items')->lock('for update nowait')->find($id)->id);
        $other->disconnect();
    });
});

advice(['UniqueConstraint' => 'reference_number_collides'], function () {
    $create = fn ($code) => DB::transaction(fn () => Item::create(['code' => $code]));
    $retry = fn () => thrown(fn () => $create('c')) instanceof Duplicate && $create('c-2');
    same(true, race(fn () => $create('c'), fn () => DB::transaction($retry)));
    same(QueryException::class, withLostReply(fn () => $create('d'))::class);
    // Without the transaction, the insert conflicts with itself, and a retry would save it twice.
    same(true, withLostReply(fn () => Item::create(['code' => 'e'])) instanceof Duplicate);
    same(['a', 'b', 'c', 'c-2', 'e'], values('code'));
});

advice(['DB::transaction(' => 'deadlock_found half_saved_order'], function () {
    $add = fn ($id) => Item::whereKey($id)->increment('value');
    $inReverse = fn () => DB::transaction(fn () => [$add(2), $add(1)], 5);
    race(fn () => $add(1), $inReverse, beforeCommit: fn () => $add(2));
    same([3, 3], values());
    thrown(fn () => DB::transaction(fn () => [$add(1), throw new Exception()]));
    DB::transaction(fn () => $add(2) && false);
    same([3, 4], values(), 'An exception rolls back, and returning false commits.');
});

advice(['DB::afterCommit(' => 'stale_cache_after_update'], function () {
    $read = fn ($load) => Cache::remember('item', 60, $load);
    DB::transaction(function () use ($read) {
        Item::whereKey(1)->update(['status' => 'paid']);
        DB::transaction(fn () => DB::afterCommit(fn () => Cache::forget('item')));
        $other = DB::build(['name' => 'other'] + DB::getConfig());
        same('pending', $read(fn () => $other->table('items')->find(1)->status));
    });
    same('paid', $read(fn () => Item::find(1)->status));
});

advice(['Cache::remember(' => 'stale_cache_after_update'], function () {
    $read = fn ($load) => Cache::remember('item:' . Item::whereKey(1)->value('code'), 60, $load);
    $load = fn () => Item::find(1)->status;
    $write = fn () => Item::find(1)->update(['status' => 'paid', 'code' => Str::random(32)]);
    same(['pending', 'paid'], [$read(fn () => tap($load(), $write)), $read($load)]);
});

advice(['Cache::add(' => 'form_submitted_twice'], function () {
    same([true, false], [Cache::add('form', 1, 10), Cache::add('form', 1, 10)]);
    same(true, Cache::connection()->ttl(Cache::getPrefix() . 'form') > 0);
});

advice(['beforeCommit(' => 'message_lost_after_commit'], function () {
    config(['queue.connections.database.after_commit' => true]);
    thrown(fn () => DB::transaction(function () {
        dispatch(new Illuminate\Foundation\Console\QueuedCommand(['list']))->beforeCommit();
        same(1, DB::table('jobs')->count());
        throw new Exception();
    }));
    same(0, DB::table('jobs')->count());
});

advice(['useWriteConnectionWhenReading(' => 'replica_lag'], function () {
    DB::setReadPdo($replica = new PDO('sqlite::memory:'));
    $replica->exec('CREATE TABLE items (id INT)');
    $count = fn () => DB::table('items')->count();
    same([0, 2], [$count(), DB::transaction($count)]);
    DB::connection()->useWriteConnectionWhenReading(true);
    same(2, $count());
});

echo json_encode($forms);
