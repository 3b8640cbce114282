"""Increment a Redis counter: `worker.py atomic|racy [FILE]`.

FILE receives the names of the environment variables. A plain socket keeps the start-up time short.
"""

import os
import socket
import sys


def send(*words: str) -> bytes:
    arguments = "".join(f"${len(word)}\r\n{word}\r\n" for word in words)
    connection.sendall(f"*{len(words)}\r\n{arguments}".encode())
    reply = replies.readline()
    return replies.readline() if reply.startswith(b"$") else reply


if __name__ == "__main__":
    for path in sys.argv[2:]:
        with open(path, "a") as listing:
            listing.writelines(f"{name}\n" for name in os.environ)
    connection = socket.create_connection((os.environ["REDIS_HOST"], os.environ["REDIS_PORT"]))
    replies = connection.makefile("rb")
    if sys.argv[1] == "atomic":
        send("INCR", "counter")
    else:
        send("SET", "counter", str(int(send("GET", "counter")) + 1))
