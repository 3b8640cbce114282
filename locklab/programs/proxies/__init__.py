"""The servers that a program connects to. Each request becomes a step of the schedule.

redis_proxy             the server side of the Redis protocol
subscriptions           the Pub/Sub state of a Redis connection
sql_proxy               the base class of the two SQL proxies
mysql_proxy             the server side of the MySQL protocol
postgresql_proxy        the server side of the PostgreSQL protocol
postgresql_cursors      the cursors of a PostgreSQL connection
mysql_setup_proxy       the MySQL proxy of setup commands, which allows schema changes
postgresql_setup_proxy  the same for PostgreSQL
http_proxy              the server side of HTTP, for stubs of external services
parallel_reads          commands that overlap on several connections
database_env            environment variables that point a program at its SQL proxy
"""
