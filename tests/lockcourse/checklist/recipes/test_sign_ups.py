"""What is left to do once a unique index exists: keep the framework's lookup, or catch an error."""

import textwrap

import pytest

from lockcourse.checklist.code.folders import languages
from tests.lockcourse.checklist.patterns.callbacks.running import on
from tests.lockcourse.checklist.patterns.harness.lab import Lab
from tests.lockcourse.checklist.patterns.harness.scenario import Case, CodeError
from tests.lockcourse.checklist.patterns.harness.scheduler import Schedule, sweep
from tests.lockcourse.checklist.recipes.test_checkouts import shown_code, view_of
from tests.requirements import php_of

LARAVEL_LOOKUPS = r"""<?php
use App\Models\User;
use Illuminate\Support\Facades\DB;

function keepUpdateOrCreate(string $token): void
{
    // The harness allows a listing to write only inside a transaction, but this is not a listing.
    (fn () => $this->beforeExecutingCallbacks = [])->call(DB::connection());
    User::unguarded(fn () => User::updateOrCreate(['email' => 'a'], ['token' => $token]));
}

function lookUpInTransaction(string $token): void
{
    [$key, $values] = [['email' => 'a'], ['token' => $token]];
    User::unguarded(fn () => DB::transaction(function () use ($key, $values) {
        $user = User::firstWhere($key) ?? User::sharedLock()->createOrFirst($key, $values);
        $user->update($values);
    }, attempts: 3));
}
"""
DJANGO_LOOKUP = """
from .models import User

def keep_update_or_create(token):
    User.objects.update_or_create(email="a", defaults={"token": token})
"""
TOKEN_COLUMN = {
    "laravel": ("email VARCHAR", "token TEXT, email VARCHAR"),
    "django": ("    email = models", "    token = models.TextField()\n    email = models"),
}


def lookup_lab(framework, database, worker):
    """The second request must update the row that the first one has created."""

    def check(lab):
        [(token,)] = lab.sql("SELECT token FROM users")
        inserts = [step for step in lab.trace if step[1] == "sql" and "insert" in step[2].lower()]
        assert token != inserts[0][0], "The update was dropped."

    case = Case("lookup", worker, check, symmetric=True)
    lab = Lab("unique_constraint", case, framework, database, TOKEN_COLUMN[framework])
    lab.sources.append(LARAVEL_LOOKUPS if framework == "laravel" else DJANGO_LOOKUP)
    return lab


def keep(worker):
    worker.call("keep_update_or_create", worker.name)


def keep_in_transaction(worker):
    worker.transaction(lambda: keep(worker))


@pytest.mark.parametrize(
    "framework, lookup", [("laravel", "`updateOrCreate()`"), ("django", "`update_or_create()`")]
)
def test_the_merge_leaves_the_readers_lookup_in_place(framework, lookup):
    view = view_of("find_or_create_duplicates", framework, rule="never", table="after_merge")
    assert f"{lookup} can stay" in view["lead"]["summary"]
    assert "OrCreate" not in shown_code(view) and "or_create" not in shown_code(view)
    assert "Do not run this code inside" not in view["lead"]["caption"]


@on(["laravel", "django"], ["mysql", "postgresql"])
def test_update_or_create_can_stay(framework, database):
    with lookup_lab(framework, database, keep) as lab:
        sweep(lab, keep, ["switch", "alternate"])
        if (framework, database) != ("laravel", "mysql"):
            sweep(lab, keep_in_transaction, ["switch", "alternate"])


@pytest.mark.slow
@pytest.mark.needs("current-php", "mysql", "redis")
@pytest.mark.parametrize("version", [13, pytest.param(10, marks=pytest.mark.needs("laravel-10"))])
def test_laravel_needs_another_lookup_only_inside_a_transaction(version):
    def advised(worker):
        worker.call("look_up_in_transaction", worker.name)

    with lookup_lab("laravel", "mysql", keep) as lab:
        lab.php = php_of("trixie") if version == 10 else None
        for worker in (keep, advised):
            sweep(lab, worker, ["switch", "alternate"])
        with pytest.raises(CodeError, match="UniqueConstraintViolation"):
            lab.run(keep_in_transaction, Schedule("AB", 3))


@on(languages("deduplicate_then_index"), ["mysql"])
def test_the_merge_refuses_an_open_transaction(framework, database):
    def merge(worker):
        with pytest.raises(CodeError, match="inside a transaction|already an active"):
            worker.transaction(lambda: worker.call("deduplicate", worker.db, [[2, 1]]))

    case = Case("merge", merge, lambda lab: "", workers="A")
    with Lab("deduplicate_then_index", case, framework, database) as lab:
        lab.run()


#: The application around each snippet. `register()` returns the page that the user sees.
APPLICATIONS = {
    "laravel": r"""<?php
        use Illuminate\Support\Facades\DB;
        IMPORTS
        class User extends \Illuminate\Database\Eloquent\Model {
            public static $send;
            public $timestamps = false;
            protected $guarded = [];
            public function sendEmailVerificationNotification() { (self::$send)(); }
        }
        function to_route($name) { return $name; }
        function register($email, $name, $send) {
            [$validated, User::$send] = [compact('email', 'name'), $send];
            SNIPPET
        }""",
    "symfony": r"""<?php
        use Doctrine\ORM\Mapping as ORM;
        IMPORTS
        #[ORM\Entity, ORM\Table('users')]
        class User {
            #[ORM\Id, ORM\Column, ORM\GeneratedValue('IDENTITY')] public int $id;
            public function __construct(
                #[ORM\Column] public string $email, #[ORM\Column] public string $name,
            ) {}
            public function getEmail() { return $this->email; }
        }
        class Controller {
            public function __construct(private $send) {}
            public function register($entityManager, $user) { SNIPPET }
            private function redirectToRoute($name) { return $name; }
            private function sendVerificationEmail($user) { ($this->send)(); }
        }
        function register(\Doctrine\ORM\EntityManagerInterface $manager, $email, $name, $send) {
            return (new Controller($send))->register($manager, new User($email, $name));
        }""",
    "php": r"""<?php
        function insertUser($db, $email) {
            $db->prepare('INSERT INTO users (email, name) VALUES (?, ?)')
                ->execute([$email, $GLOBALS['name']]);
        }
        function emailExists($db, $email) {
            return $db->query("SELECT 1 FROM users WHERE email = '$email'")->fetchColumn();
        }
        function sendVerificationEmail($email) { $GLOBALS['send'](); }
        function header($line, $response_code) { $GLOBALS['page'] = $line; }
        function register($email, $name, $send) {
            [$db, $GLOBALS['name'], $GLOBALS['send']] = [\Harness\Driver::$db, $name, $send];
            SNIPPET
            return $GLOBALS['page'];
        }""",
    "django": """
        from types import SimpleNamespace
        from .models import User

        def register(email, name, send):
            new = User(email=email, name=name)
            form = SimpleNamespace(instance=new, save=new.save)
            redirect, send_verification_email = str, lambda user: send()
        SNIPPET""",
    "python": """
        def register(db, email, name, send):
            def insert_user(db, email):
                db.cursor().execute(f"INSERT INTO users (email, name) VALUES ('{email}', '{name}')")

            def email_exists(db, email):
                select = f"SELECT 1 FROM users WHERE email = '{email}'"
                return db.cursor().execute(select).fetchall()

            redirect, send_verification_email = str, lambda email: send()
        SNIPPET""",
}


def application(framework, snippet):
    source = textwrap.dedent(APPLICATIONS[framework])
    if not source.startswith("<?php"):
        return source.replace("SNIPPET", textwrap.indent(snippet, "    "))
    imports, _, body = snippet.partition("\n") if snippet.startswith("use ") else ("", "", snippet)
    return source.replace("IMPORTS", imports).replace("SNIPPET", body)


@on(APPLICATIONS, ["mysql", "postgresql"])
def test_a_repeated_registration_gets_the_usual_page(framework, database):
    view = view_of("duplicate_key_error", framework, database, intent="repeated")
    assert view["lead"]["is_snippet"]

    def setup(lab):
        if framework != "django":
            lab.sql("ALTER TABLE users ADD name VARCHAR(20)")
        lab.sql("CREATE UNIQUE INDEX one_user_per_name ON users (name)")

    def register(worker, email="a"):
        db = [worker.db] if framework == "python" else []
        return worker.call("register", *db, email, "ana", lambda: worker.effect("email"))

    def take_the_same_name(worker):
        with pytest.raises(CodeError, match="one_user_per_name"):
            register(worker, "b")

    def check(lab):
        assert lab.results["A"] == lab.results["B"] and "inbox" in lab.results["A"]
        assert (lab.effects, lab.sql("SELECT email FROM users")) == (["email"], [("a",)])

    case = Case("register", register, check, setup, finish=take_the_same_name, changes_schema=True)
    edit = "    email = models", "    name = models.CharField(max_length=20)\n    email = models"
    with Lab("unique_constraint", case, framework, database, edit) as lab:
        lab.sources.append(application(framework, shown_code(view)))
        lab.run(schedule=Schedule("AB", 1, "alternate"))
