"""Collect the secrets that a program can see, so that no report shows them.

They come from the environment, `.env` files, the command line, requests and SQL statements.
`stores.server_store` adds those in the stored rows.
"""

import base64
import contextlib
import functools
import os
import re
import shlex
from collections import ChainMap
from collections.abc import Container, Iterable, Iterator, Mapping, Sequence
from pathlib import Path
from urllib.parse import unquote

from locklab.engine.model.commands import Command
from locklab.engine.model.secret_names import is_secret_column, is_secret_field, is_secret_variable
from locklab.engine.model.secret_values import remember
from locklab.programs.web.syntax import parse_request
from locklab.sql.access import Assignment, Comparison, bind
from locklab.stores.rows import remember_secrets
from locklab.stores.sql_commands import program_parameters

#: The syntax that the dotenv libraries of PHP, Python and Node.js share.
_ASSIGNMENT = re.compile(
    r"""^[ \t]*(?:export[ \t]+)?(?P<name>[\w.-]+)[ \t]*=[ \t]*
    (?:'(?P<literal>[^']*)'|"(?P<escaped>(?:\\.|[^"\\])*)"|(?P<bare>.*?)[ \t]*(?:[ \t]\#.*)?$)""",
    re.MULTILINE | re.VERBOSE,
)
_TEMPLATE_SUFFIXES = ".example", ".sample", ".dist"
#: A login without a password, as in Sentry's DSN, is a key if it is long.
_LOGIN = re.compile(r"://(?:[^\s/:@]*:([^\s/]+)|(\w{20,}))@")
_PARAMETER = re.compile(r"[?&;]([\w-]+)=([^\s&;#]+)")
#: A variable, an option with its value, or a request's header, parameter or field.
_ITEM = re.compile(r"(?P<name>[\w.\[\]-]+)(?P<separator>==|:=|[:=]) *(?P<value>.+)", re.DOTALL)
#: What precedes the secret itself, which a program may use alone.
_SCHEME = re.compile(r"^(?:(?:bearer|basic|token|bot|api-?key) +|base64:)", re.IGNORECASE)
#: Such as "lock:token:17". A header with a secret's name has a capital or a hyphen, but for two.
_REDIS_KEY = re.compile(r"(?!authorization:|cookie:)[a-z_]+:")
#: Lock Lab fills in {token} and {DB_PASSWORD}, reads @file, and a shell fills in $TOKEN.
_PLACEHOLDER = re.compile(r"\{[\w.-]+\}|^\$[A-Z_]+$|^@[\w./~-]+\.\w+$")


def collect_for_program(arguments: Iterable[str], environment: Mapping[str, str]) -> None:
    """Collect from a command line, its variables, and the `.env` files that it may load.

    The environment comes first, so that a printed command names a variable that is already set.
    """
    words = [word for argument in arguments for word in _words(argument)]
    _collect_variables({**os.environ, **environment})
    for file in _env_files(words):
        with contextlib.suppress(OSError):
            _collect_variables(_parse_env(file.read_text("utf-8-sig", "surrogateescape")))
    for word, following in zip(words, [*words[1:], ""], strict=False):
        is_option = re.fullmatch(r"--[\w-]+", word) and not following.startswith("-")
        _collect_word(f"{word}={following}" if is_option else word)


def collect_for_request(texts: Sequence[str]) -> None:
    """Collect from requests, including the headers that they read from files."""
    collect_for_program(texts, {})  # first, because a syntax error quotes the request
    for text in texts:
        for name, value in parse_request(text).headers:
            _collect_from_header(name, value or "")


def _collect_from_header(name: str, value: str) -> None:
    if not is_secret_variable(name) or _PLACEHOLDER.search(value):
        return
    if name.lower() == "cookie":  # The application sees each value alone.
        for cookie in value.split(";"):
            remember(name, unquote(cookie.partition("=")[2].strip()))
        return
    remember(name, credentials := _SCHEME.sub("", value))
    if value.startswith("Basic "):
        with contextlib.suppress(ValueError):
            remember("PASSWORD", base64.b64decode(credentials).decode().partition(":")[2])


@functools.lru_cache(maxsize=4096)
def collect_from_statement(command: Command) -> None:
    """A value that is only compared, or whose write fails, is in no stored row."""
    statement = command.statement
    if statement and any(is_secret_column("", name) for name in statement.names):
        access, parameters = statement.access, program_parameters(command.argvs[0])
        uses: list[Comparison | Assignment] = [*access.conditions, *access.assignments]
        for each in [*uses, *access.inserted_values]:
            remember_secrets(access.target or "", each.column, [bind(each.value, parameters)])


def _words(argument: str) -> list[str]:
    """Split a program or a request that was given as one argument, such as "A=php job.php"."""
    text = re.sub(r"^(?:--worker=|--before=|--setup=|--app=)?(?:[A-Z]+=(?=\S+ ))?", "", argument)
    if _ITEM.fullmatch(text) or len(text.split()) < 2:
        return [text]
    try:
        words = shlex.split(text)
    except ValueError:  # The error message will quote it.
        return [word.strip("'\"") for word in text.split()]
    return [part for word in words for part in (_words(word) if word != text else [word])]


def _collect_word(word: str) -> None:
    if (item := _ITEM.fullmatch(word)) and not _REDIS_KEY.match(word.replace(":=", "=")):
        name, separator, value = item.group("name", "separator", "value")
        if separator == ":" or name.isupper() or name.startswith("--"):
            _collect_from_header(name, value)
        elif is_secret_field(name) and not _PLACEHOLDER.search(value):
            remember(name, value.strip('"') if separator == ":=" else value)
    _collect_from_url("URL", word)


def _collect_variables(variables: Mapping[str, str]) -> None:
    """A password that is also the name of the database, for example, is an ordinary word."""
    public = {value for name, value in variables.items() if not is_secret_variable(name)}
    for name, value in sorted(variables.items()):
        if is_secret_variable(name) and not (value in public and re.fullmatch("[a-z_]+", value)):
            remember(name, value)
            remember(name, _SCHEME.sub("", value))
    for name, value in sorted(variables.items()):
        _collect_from_url(name, value, public)


def _collect_from_url(name: str, text: str, public: Container[str] = ()) -> None:
    for password, key in _LOGIN.findall(text):
        is_public = password in public and password.isalpha()
        if not is_public and not _PLACEHOLDER.search(password):
            remember(f"{name}_PASSWORD", unquote(password or key))
    for parameter, value in _PARAMETER.findall(text):
        if is_secret_field(parameter) and not _PLACEHOLDER.search(value):
            remember(parameter, unquote(value))


def _env_files(words: Iterable[str]) -> Iterator[Path]:
    """Look here, and beside and above each file in the command, such as public/index.php."""
    paths = (Path(word).absolute() for word in words if os.path.exists(word))
    folders = [Path(), *(folder for path in paths for folder in (path, *path.parents[:2]))]
    for folder in dict.fromkeys(folders):
        for file in (folder / ".env", *sorted(folder.glob(".env.*"))):
            if os.path.isfile(file) and file.suffix not in _TEMPLATE_SUFFIXES:
                yield file


def _parse_env(text: str) -> dict[str, str]:
    r"""
    >>> _parse_env('A=x # note\nexport B="${A} \\"y\\""\nC=\'${A}\'')
    {'A': 'x', 'B': 'x "y"', 'C': '${A}'}
    """
    variables: dict[str, str] = {}
    defined = ChainMap(os.environ, variables)
    for match in _ASSIGNMENT.finditer(text):
        value = match["literal"]
        if value is None:
            value = match["bare"] or re.sub(r"\\(.)", _unescaped, match["escaped"] or "")
            value = re.sub(r"\$\{(\w+)\}", lambda name: defined.get(name[1], ""), value)
        variables[match["name"]] = value
    return variables


def _unescaped(escape: re.Match[str]) -> str:
    return {"n": "\n", "r": "\r", "t": "\t"}.get(escape[1], escape[1])
