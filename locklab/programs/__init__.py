"""Run external programs, written in any language, as workers of the checker.

Each program connects to proxies that take the place of Redis and its SQL database. The proxies
withhold each reply until the schedule selects that worker, which controls the interleaving.

The modules, starting from the entry point:

    worker            `process(...)`, which wraps a command as a worker
    setup_commands    runs programs once to create the initial data
    setup_policy      keeps them away from local servers and SQLite databases
    setup_proxies     their SQL proxies, which allow schema changes
    command_line      parses and validates that command
    reply_tree        memoizes what a program does after each sequence of replies
    controller        advances one process from command to command
    random_values     maps tokens, timestamps and process IDs between runs
    encoded_values    reads the data inside base64 strings and pickles
    seeding           reproducible random bytes for each worker
    seeded_tokens     tells seeded tokens from constants
    call_stacks       captures the call stack behind each command of a trace
    stack_hooks       the code that it loads into PHP and Python programs
    recorded_path     finds a trace's path in a reply tree
    markers           parses output lines such as "labkit: enter"
    redis_proxy       the server side of the Redis protocol
    subscriptions     the Pub/Sub state of a Redis connection
    sql_proxy         the base class of the two SQL proxies
    mysql_proxy       the server side of the MySQL protocol
    postgresql_proxy  the server side of the PostgreSQL protocol
    http_proxy        the server side of HTTP, for stubs of external services
    parallel_reads    reads that overlap on several connections
    database_env      environment variables that point a program at its SQL proxy
    child_process     one operating-system process, with its sockets and output
    clock             virtual time, using libfaketime and strace
    closing_output    the lines with which a program reports its result
    php_sessions      recognizes and removes the file sessions that PHP creates
    php_settings      additional ini files, and the cache of compiled PHP code
    loaded_files      records the files that a PHP program loads
    clock_use         evidence that a program without virtual time uses its clock
    capture           captures and limits the output
    reaper            kills the processes if the checker dies
    sandbox           handles the intercepted system calls of one run
    policy            decides which real servers a program may reach
    endpoints         parses HOST:PORT
    shared_files      decides which changed files carry state between workers
    file_calls        decodes the system calls that change files
    read_watch        detects reads of append-only files
    seccomp           intercepts system calls
"""
