"""Code that `call_stacks` loads into a program: sitecustomize for Python, and prepend.php."""
