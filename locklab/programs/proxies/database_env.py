"""Environment variables that point a program at its SQL proxy.

They cover the conventions of common frameworks, so most programs need no configuration change.
"""

#: Stands for the name of the check's database, which differs in every search.
OWN_DATABASE = "$DB_DATABASE"
_HOST, _USER, _PASSWORD = "127.0.0.1", "root", "secret"
#: For each protocol, PDO's driver name and the prefixes of the database's own variables.
_CONVENTIONS = {"mysql": ("mysql", ["MYSQL_"]), "postgresql": ("pgsql", ["PG", "POSTGRES_"])}


def database_environment(protocol: str, database: str, port: int) -> dict[str, str]:
    """Return the variables for a proxy on `port`. The proxy accepts any user and password.

    Laravel reads the DB_* variables. Symfony and django-environ read DATABASE_URL.
    `laravel.connection` replaces DB_CONNECTION for a Laravel application.
    """
    driver, prefixes = _CONVENTIONS[protocol]
    settings = {
        "HOST": _HOST,
        "PORT": str(port),
        "DATABASE": database,
        "USER": _USER,
        "PASSWORD": _PASSWORD,
    }
    return {
        "DATABASE_URL": f"{protocol}://{_USER}:{_PASSWORD}@{_HOST}:{port}/{database}",
        "DB_URL": "",
        "DB_CONNECTION": driver,
        "DB_SOCKET": "",
        "DB_NAME": database,
        "DB_USERNAME": _USER,
        **({"POSTGRES_DB": database} if protocol == "postgresql" else {}),
        **{
            f"{prefix}{name}": value
            for prefix in ["DB_", *prefixes]
            for name, value in settings.items()
        },
    }
