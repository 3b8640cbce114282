"""What the checker knows about web applications.

The engine imports nothing from here. It declares what it needs to be told, and gets the classes of
this package through `engine.model.extension`. Sending a request is the job of `programs.web`.

responses   what a request answers, and how that is compared with a serial run
middleware  sessions and throttles
frameworks  the conventions of Laravel, Symfony and Django
"""
