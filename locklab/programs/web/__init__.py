"""Make an HTTP request a worker. Lock Lab is the client, and the application's server the program.

The modules, starting from the entry point:

    request_worker      `request(...)`, which wraps an application and a request as a worker
    syntax              parses a request in HTTPie's syntax
    nested_json         builds a JSON body from fields such as a[b]=c
    livewire_syntax     parses a Livewire action, such as cart.add(7)
    livewire            finds a page's Livewire components, and builds their updates
    application         the command that starts the server; `router.php` serves a front controller
    preparation         sends requests such as a login once, as part of the initial state
    session             a client's cookies, CSRF token and JSON values
    forms               finds the tokens and password fields of an HTML page
    session_files       gives each run its own copy of a session that is stored in a file
    session_use         reads a session's changes from the commands that load and save it
    private_state       answers the commands of its middleware from recordings
    request_controller  sends a request, and decides when the server sleeps or has finished
    server_run          one run of the server, and the wait of the thread that handles a request
    server_process      the server's process, its port and its descendants
    server_pool         lets one PHP server serve many runs
    php_server          tells whether such a server has kept anything from a run
    icu_state           finds the memory that shows whether such a server has used intl
    threads             what each of the server's threads is blocked in
    lone_thread         the same at less cost, for a server with one thread
    listeners           finds the ports on which the server listens
    exchange            one request and its response
    results             collects a request's result
"""
