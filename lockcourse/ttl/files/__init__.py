"""Parse measured durations from pasted text and files.

durations  the entry point, `read_durations`, and plausibility checks
lists      plain lists of values
tables     CSV, aligned text and JSON, and selection of the duration column
logs       recognition of log formats, with commands that extract their durations
entries    unparsed values with their line numbers, and removal of summary rows
numerals   number and duration formats such as "1.200,5" and "1 min 12 s"
units      time units, and classification of column names
typed      a single number or duration from a form field
text       reading a file as text, and size limits
"""
