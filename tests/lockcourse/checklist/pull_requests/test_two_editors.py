"""The two-editors pull request: a save needs the current version, and remains an Eloquent save."""

from lockcourse.checklist.pull_requests import pull_requests
from tests.lockcourse.checklist.pull_requests.application import Application, needs, on_each

CHECK = pull_requests()["two-editors"].check


@on_each()
def test_only_the_current_version_is_saved(database, tmp_path):
    script = r"""
        use App\Models\Article;

        $save = fn (array $data, int $id = 1) => send('PUT', "/api/articles/$id", $data);
        $status = fn (...$arguments) => $save(...$arguments)->getStatusCode();
        $stored = fn () => Article::find(1)->only('body', 'version');
        same(1, json_decode(send('GET', '/api/articles/1')->getContent())->version);
        same(1, Article::create(['title' => 'New', 'body' => 'Draft'])->version);
        same([422, 422], [$status(['body' => 'A']), $status(['body' => 'A', 'version' => 'x'])]);

        Illuminate\Support\Carbon::setTestNow('2030-01-01');
        $saved = $save(['body' => 'Ana', 'tags' => ['help'], 'version' => '1']);
        same(2, json_decode($saved->getContent())->version);
        $article = Article::find(1);
        same([['help'], 2030], [$article->tags, $article->updated_at->year]);
        same(['Ana'], $article->revisions->pluck('body')->all(), 'Model events must fire.');

        same(409, $status(['body' => 'Ana', 'tags' => ['help'], 'version' => 1]), 'Double click');
        $refused = $save(['body' => 'Ben', 'version' => 1]);
        same(409, $refused->getStatusCode());
        same('Ana', json_decode($refused->getContent())->current->body);
        same(409, $status(['body' => 'Ben', 'version' => 3]));
        same(['body' => 'Ana', 'version' => 2], $stored());
        same(200, $status(['body' => 'Ana', 'version' => 2]), 'An unchanged form is no conflict.');
        same(409, $status(['body' => 'Ben', 'version' => 2]), 'But it raises the version.');

        Article::find(2)->delete();
        same(404, $status(['body' => 'Ben', 'version' => 1], 2));

        // A caller catches a listener's error, and commits its own transaction.
        Article::updated(fn () => throw new RuntimeException('A listener failed.'));
        same(500, DB::transaction(fn () => $status(['body' => 'Ben', 'version' => 3])));
        same(['body' => 'Ana', 'version' => 3], $stored());

        // The editor must not get version 4, which someone else's save would then make valid.
        Article::updating(fn () => false);
        same(500, $status(['body' => 'Ben', 'version' => 3]));
    """
    Application(tmp_path, "two-editors").run(script, database)


@needs("mysql")
def test_it_holds_with_a_lost_reply(tmp_path):
    Application(tmp_path, "two-editors").explore(*CHECK, "--faults", "A?", "--cut").expect("holds")


@needs("mysql")
def test_it_holds_inside_a_transaction_that_has_already_read(tmp_path):
    application = Application(tmp_path, "two-editors")
    application.wrap_controllers_in_a_transaction()
    application.explore(*CHECK).expect("holds")


@needs("mysql")
def test_the_comparison_needs_the_lock(tmp_path):
    application = Application(tmp_path, "two-editors")
    application.replace("app/Http/Controllers/ArticleController.php", "lockForUpdate()->", "")
    application.explore(*CHECK).expect("violated", "both got 200")
