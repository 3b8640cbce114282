"""Make repeated runs of a program comparable, despite clocks and random values.

random_values   maps tokens, timestamps and process IDs between runs
encoded_values  reads the data inside base64 strings and pickles
seeding         reproducible random bytes for each worker
clock           virtual time, using libfaketime
ptrace          ends a sleep or a timeout early
semaphores      corrects the timeouts that libfaketime gets wrong
busy_waits      notices a program that waits for its clock to change
clock_use       evidence that a program without virtual time uses its clock
"""
