"""The conventions of Laravel, Symfony and Django.

symfony_entries  the times that Symfony Cache packs into an entry
"""
