"""The PHP example of docs/databases.md with a large table, which `typical_costs.py` checks."""

import datetime
from pathlib import Path

ROWS_PER_INSERT = 5_000


def example_source() -> str:
    page = (Path(__file__).parent.parent / "docs" / "databases.md").read_text()
    source = page.partition("```php\n")[2].partition("```")[0]
    return source.replace("'mysql:", "getenv('DB_CONNECTION') . ':")


def shop_schema(row_count: int) -> list[str]:
    """The example's tables, with `row_count` more rows in the one that it updates."""
    columns = "id INT PRIMARY KEY, stock INT NOT NULL, name VARCHAR(80), created_at TIMESTAMP NULL"
    schema = [
        f"CREATE TABLE item ({columns})",
        f"CREATE TABLE archive ({columns})",
        "CREATE TABLE sale (id SERIAL PRIMARY KEY, item_id INT NOT NULL)",
        "INSERT INTO item VALUES (1, 1, 'lamp', NULL)",
    ]
    first, minute = datetime.datetime(2025, 2, 1), datetime.timedelta(minutes=1)
    for start in range(2, row_count + 2, ROWS_PER_INSERT):
        numbers = range(start, start + ROWS_PER_INSERT)
        rows = (f"({n}, {n % 50}, 'article number {n}', '{first + n * minute}')" for n in numbers)
        schema.append(f"INSERT INTO item VALUES {', '.join(rows)}")
    return schema
