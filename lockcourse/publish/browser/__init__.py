"""Run the course's cells and graders in the reader's browser, on Pyodide in a web worker.

At build time:
    build         writes the website's folder `run/`
    library       collects the Python packages
    bytecode      compiles those in use
    build_pglite  prepares PostgreSQL's files
    licenses      the notices of third-party software
    node, cache   Node.js, the pinned npm packages, and the cache outside the checkout
    runnable      predicts whether a cell can run

In the worker, whose JavaScript is in `web/`:
    startup       installs the adapters
    host          what JavaScript provides to Python
    adapters      stand-ins for greenlet, lupa and hiredis
    postgres      makes `postgres(...)` use `pglite`, which simulates sessions on one connection
    cells         runs a cell
    definitions   selects what it needs from the earlier cells
    pictures      draws its result for the page, as the build does for a saved one
    errors        describes an exception to the reader
    limits        "cannot be checked in the browser"
    missing       applies that to PHP, MySQL, asyncio and missing packages

Importing a module changes nothing in a normal Python.
"""
