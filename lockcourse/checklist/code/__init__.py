"""The code and texts of the patterns. Tests run that code on real servers.

folders            where a pattern's files are, and which languages and databases exist
rendering          a pattern's code for one language, database and variant
methods            a PHP listing as methods for the reader's class
doctrine_schema    the comment that keeps Doctrine's diff from dropping a schema
laravel_migration  a schema as a Laravel migration
laravel_rollback   that migration's down()
texts              the typed contents of a pattern's text.toml
timeline           the recorded runs without and with the pattern
includes/          helper functions that several patterns include in their code
"""
