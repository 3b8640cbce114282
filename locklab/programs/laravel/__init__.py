"""What only Laravel applications need. The PHP files run in the sandbox, and change no file.

project          finds the application, and reads its settings with `settings.php`
login            logs a user in by ID with `login.php`
application.php  creates the application for both, without starting it
"""
