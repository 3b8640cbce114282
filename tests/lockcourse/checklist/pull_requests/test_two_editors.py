"""The two-editors pull request: a save needs the current version, and remains an Eloquent save."""

import pytest

from tests.lockcourse.checklist.pull_requests.application import Application, needs, on_each
from tests.lockcourse.checklist.pull_requests.test_shop import PRELUDE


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
@pytest.mark.parametrize(
    ("lock", "outcome"),
    [("lockForUpdate()->", [409, "Ana"]), ("", [200, "Ben"])],
    ids=["locked", "unlocked"],
)
def test_the_lock_shows_the_current_version_in_an_old_snapshot(lock, outcome, tmp_path):
    application = Application(tmp_path, "two-editors")
    application.replace("app/Http/Controllers/ArticleController.php", "lockForUpdate()->", lock)
    script = """
        $save = fn ($body) => status('PUT', '/api/articles/1', ['body' => $body, 'version' => 1]);
        $status = afterARead(function () use ($save) {
            same(200, rival(fn () => $save('Ana')));
            return $save('Ben');
        });
        echo json_encode([$status, DB::table('articles')->find(1)->body]);
    """
    assert application.run(PRELUDE + script) == outcome
