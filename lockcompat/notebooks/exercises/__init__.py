"""Graders for earlier editions of the workbook: `nb00` to `nb10`, one module per notebook.

Readers' notebooks import them through `labkit.exercises`. The names that those notebooks use and
the accepted answer strings must not change.
"""
