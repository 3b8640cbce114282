"""The conventions of Laravel, Symfony and Django.

conventions      the names, files and formats that the engine is told about
symfony_entries  the times that Symfony Cache packs into an entry
"""
