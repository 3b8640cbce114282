"""Measures how the comparison of responses grows with the size of a page.

    python benchmarks/applications/large_page.py

Every row has a form with the same CSRF token, and one line above the rows depends on the schedule.
Ten times the rows should cost at most ten times the CPU time. Requires PHP with phpredis.
"""

import os

import measure


def main() -> None:
    cpu_s = []
    with measure.workspace("large_page") as folder:
        for rows in (300, 3_000):
            os.environ["ROWS"] = str(rows)
            search = measure.explore(["POST /", "--app=index.php"], folder)
            cpu_s.append(search.cpu_s)
            verdict = search.result["verdict"]
            print(f"{rows} rows: {verdict}, CPU {search.cpu_s:.1f} s, {search.peak_mb:.0f} MB")
    print(f"Ratio: {cpu_s[1] / cpu_s[0]:.1f}")


if __name__ == "__main__":
    main()
