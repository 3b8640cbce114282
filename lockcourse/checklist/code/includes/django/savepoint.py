from lockcourse.checklist.code.includes.django.transaction import atomic  # noqa: F401
