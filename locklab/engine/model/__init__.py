"""Data types and small utilities shared by all parts of the model checker.

schedule      the steps of a schedule, and their text notation
commands      a worker's pending operation: a command, a wait or its final outcome
answer        the result of a worker that serves a client, such as a response
emails        recognizes the emails that a program logs or prints
events        what a worker reports, such as entering a critical section
store         the interface of a store, and the contents of its snapshots
external      the interface of an external program, such as a PHP script
client_state  the interface of what a server keeps for its clients, such as a session
extension     how the engine gets what it must not import, such as the rules for the web
conventions   what the engine is told about frameworks' names, files and formats
adapter       defaults for the members that users' own stores and programs lack
contents      comparing and searching contents without visiting every row
transitions   the effects of one step on the workers and the stores
redis_calls   what each Redis command read and wrote, also in a transaction or script
trace         a complete execution, formatted for the user
exchanges     the commands of a trace, paired with their replies
verdict       verdicts, doubts, and the reasons why a search stops early
violations    the facts that a violation states, as fields
reasons       the code, sentences, rank and risk of each reason for "undecided"
doubts        which of several doubts are worth reporting
leftovers     what a refused worker has left behind, and the words for it
timestamps    lease deadlines that are stored as values instead of TTLs
value_guesses the guesses that recognize a generated value by its shape
shapes        masks that decide whether two commands are the same, apart from their values
start_time    the choice of a start time that suits the initial data
server_use    the database settings that a report names
sql_errors    the parts of a database's error reply
rejections    errors that mean an unknown or malformed command
slips         a Python worker's programming errors, and what to do about them
possible_slips what is usually a slip in a Python model, as the condition of a pass
resp          encoding and decoding of the Redis wire protocol
errors        the checker's exception types
formatting    values, function names and tables as text
redaction     keeping secrets out of reports
secret_values the secrets that a check has met, and where a text has them
secret_names  which variables, headers and columns hold secrets
escapes       a text with its URL, JSON, SQL and HTML escapes undone
option_names  options spelled for either Python or the command line
reading       a user's text files and JSON
writing       atomic writes of a user's files, and backups
lazy          lazy imports, memoization and interning
"""
