"""What only PHP programs need.

php_sessions  recognizes and removes the file sessions that PHP creates
php_settings  additional ini files, and the cache of compiled PHP code
loaded_files  records the files that a PHP program loads
symfony_cache recognizes the files that Symfony Cache locks
reused_server prepares each request of a server that serves several runs (a PHP script)
uncaught      notices a program that dies in its exception handler, or after its response
"""
