"""Find and decode SQL files: folders of migrations, gzip and byte order marks."""

import gzip
import re
import zlib
from pathlib import Path

from locklab.engine.model.errors import LabkitError
from locklab.engine.model.reading import decode_text
from locklab.stores.dump_limits import MAX_BYTES, check_size
from locklab.stores.load_progress import notify

_GZIP_MAGIC = b"\x1f\x8b"
_OTHER_FORMATS = {
    (b"PGDMP", b"toc.dat\0"): "a pg_dump archive. Convert it with pg_restore --file schema.sql",
    (b"PK\3\4", b"BZh", b"\xfd7zXZ", b"\x28\xb5\x2f\xfd"): "not in gzip format. Unpack it first.",
    (b"SQLite format 3",): "an SQLite database. Use a dump of MySQL, MariaDB or PostgreSQL.",
    (b"<?php",): "PHP code. Run your migrations, then pass a dump of the database or its URL.",
}
_DOWN_MIGRATION = re.compile(r"(^|[/.])(?i:down|undo|rollback|revert)[/.]|(^|/)U[\d._]+__")
_CODE_SUFFIXES = {".php", ".py", ".rb", ".js", ".ts", ".go", ".java", ".sh", ".xz", ".bz2", ".zst"}


def list_files(path: Path) -> list[Path]:
    """Return the file itself, or a folder's up migrations in the order of their versions."""
    if not path.is_dir():
        return [path]
    names = {file.relative_to(path).as_posix() for file in path.rglob("*") if not file.is_dir()}
    names = {name for name in names if "/." not in f"/{name}"}
    scripts = {name for name in names if name.lower().endswith((".sql", ".sql.gz"))}
    up = {name for name in scripts if not _is_down_migration(name, scripts)}
    if not up:
        raise LabkitError(
            f"{path} contains no .sql files to load. If your migrations are code, run them, "
            "then pass a dump of the database or its URL."
        )
    code = {name for name in names if Path(name).suffix in _CODE_SUFFIXES}
    for kind, skipped in ("down migrations", scripts - up), ("files that are not SQL", code):
        if skipped:
            more = f" and {len(skipped) - 1} more" if len(skipped) > 1 else ""
            notify(f"{path}: skipped {kind}: {min(skipped)}{more}.")
    if all(name.endswith("/migration.sql") for name in up):  # Prisma sorts its folders as text.
        return [path / name for name in sorted(up, key=lambda name: name.split("/"))]
    return [path / name for name in sorted(up, key=lambda name: [*map(_order, name.split("/"))])]


def _is_down_migration(name: str, names: set[str]) -> bool:
    counterpart = re.sub(r"(?<=[-_])down(?=\.sql)", "up", name)
    return bool(_DOWN_MIGRATION.search(name)) or (counterpart != name and counterpart in names)


def _order(name: str) -> tuple[bool, list[int], str, str]:
    """Sort V1 before V1.1, V2 and V10. Names without a version, such as Flyway's R__, come last."""
    version = re.match(r"[Vv]?\d+([-._]\d+)*", name)
    numbers = [int(number) for number in re.findall(r"\d+", version[0])] if version else []
    return not version, numbers, re.sub(r"\d+", lambda number: number[0].zfill(20), name), name


class FileReader:
    """Reads the files of one database, whose total size is limited."""

    def __init__(self) -> None:
        self._size = 0

    def read(self, path: Path) -> str:
        """Return a file's text. Bytes that are not UTF-8 are preserved as surrogate escapes."""
        try:
            with path.open("rb") as file:
                is_gzip = file.peek().startswith(_GZIP_MAGIC)
                stream = gzip.GzipFile(fileobj=file) if is_gzip else file
                data = stream.read(MAX_BYTES - self._size + 1)
            self._size += len(data)
            check_size(self._size, str(path))
            for magic, description in _OTHER_FORMATS.items():
                if data.startswith(magic):
                    raise LabkitError(f"{path} is {description}")
            text = decode_text(data, "surrogateescape")
        except (gzip.BadGzipFile, EOFError, zlib.error, UnicodeDecodeError) as error:
            raise LabkitError(f"{path} is damaged ({error}). Export it again.") from error
        except OSError as error:
            raise LabkitError(
                f"{path}: {error.strerror}. Specify a file with CREATE TABLE and INSERT "
                "statements, such as schema.sql."
            ) from error
        return text if "\n" in text else text.replace("\r", "\n")
