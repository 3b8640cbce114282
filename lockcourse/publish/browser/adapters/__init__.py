"""Stand-ins for compiled packages that Pyodide lacks, with the members that Lock Lab uses.

    greenlet  coroutines on WebAssembly stack switching (JSPI)
    lupa      Lua 5.1, compiled to WebAssembly
    hiredis   a RESP parser

They take the real packages' names only inside Pyodide, where `lockcourse.publish.browser.startup`
registers them.
"""
