"""The simulated Redis server, built on fakeredis.

store         command execution in virtual time, with snapshot and restore
versions      the Redis and Valkey versions that can be emulated
streams       consumer groups, blocking reads and the idle times of pending entries
channels      verifies that no message could reach a Pub/Sub subscription
script_flags  the `#!lua` line of a script
lua           the libraries that Redis provides to Lua scripts
private_apis  wrappers for undocumented APIs of fakeredis and other dependencies
"""
