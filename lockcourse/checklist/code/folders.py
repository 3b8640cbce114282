"""Where a pattern's files are, and which languages and databases exist.

    pattern.toml       its name and preconditions; see model/loading.py
    text.toml          the fields of `PatternText` in texts.py
    code.py, code.php  the code to paste, with the directives that rendering.py lists
    commands.txt       the SQL and Redis commands that make code.py safe, for other languages.
                       Where code.py uses redis-py's lock, they are the commands of code.php.
    timeline.json      the recorded run that illustrates it

These files are optional:

    laravel.php, symfony.php, django_orm.py
                       the same code, written with Eloquent, Doctrine or Django's ORM
    schema.sql         the tables that the code uses. Put the comment `OWN_TABLE` from
                       laravel_migration.py above one that readers already have, such as `orders`,
                       so that the generated migration skips it.
    migration.php, models.py
                       the additions in schema.sql as a Laravel migration, and the tables as
                       Django's models. The framework's tests create their tables from these files.

A variant is a subfolder with the same files, for a case that needs different code, such as
conditional_update/coupon_limits.

To add a pattern in your own fork, copy a folder in patterns/ and its test in
tests/lockcourse/checklist/patterns/scenarios/, and list it in mechanisms.toml. Then follow
docs/extending-the-checklist.md, as for any change.
"""

from pathlib import Path

PATTERNS = Path(__file__).parent.parent / "patterns"
DATABASES = ("mysql", "mariadb", "postgresql", "sqlite")
CODE_FILES = {
    "python": "code.py",
    "php": "code.php",
    "laravel": "laravel.php",
    "symfony": "symfony.php",
    "django": "django_orm.py",
}
#: The files that say what schema.sql says, in a framework's own terms.
SCHEMA_FILES = {"laravel": "migration.php", "django": "models.py"}
#: Each framework's language. Without a file of its own, a framework gets that language's file.
FRAMEWORKS = {"laravel": "php", "symfony": "php", "django": "python"}
#: Everything that `render()` takes as its `language`.
LANGUAGES = ("python", "php", *FRAMEWORKS)
COMMANDS = "commands.txt"


class PatternFileError(ValueError):
    """A pattern's file is malformed, or does not offer what was requested."""


def code_ids() -> list[str]:
    """The IDs of the patterns and of their variants, which are subfolders: "pattern/variant".

    The functions in this package take either kind of ID as `pattern`.
    """
    folders = (path.parent for path in PATTERNS.glob("**/text.toml"))
    return sorted(folder.relative_to(PATTERNS).as_posix() for folder in folders)


def languages(pattern: str) -> list[str]:
    """The languages for which the pattern has a file of its own."""
    return [name for name, file in CODE_FILES.items() if (PATTERNS / pattern / file).exists()]


def base_language(language: str) -> str:
    """For example, "python" for both "django" and "python"."""
    return FRAMEWORKS.get(language, language)


def code_file(pattern: str, language: str) -> str:
    return CODE_FILES[language if language in languages(pattern) else base_language(language)]


def schema_file(pattern: str, language: str) -> str:
    own = SCHEMA_FILES.get(language)
    return own if own and (PATTERNS / pattern / own).exists() else "schema.sql"


def read(pattern: str, file: str) -> str:
    try:
        return (PATTERNS / pattern / file).read_text(encoding="utf-8")
    except FileNotFoundError:
        raise PatternFileError(f"The pattern {pattern!r} has no {file}.") from None
