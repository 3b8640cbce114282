from lockcourse.checklist.code.includes.transaction import atomic  # noqa: F401
