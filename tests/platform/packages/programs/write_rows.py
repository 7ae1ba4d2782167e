"""Writes to the URL of `app add` on three kept connections, and on a new one for each row.

A line is the connection's name, the machine's monotonic clock, and the row or the error.
"""
import os
import pathlib
import threading
import time

import psycopg2

URL = pathlib.Path("/run/secrets/database_url").read_text()
END = time.monotonic() + 3 * 3600


def write(name, pause):
    connection = None
    while time.monotonic() < END:
        try:
            connection = connection or psycopg2.connect(URL)
            connection.autocommit = True
            cursor = connection.cursor()
            cursor.execute("INSERT INTO orders DEFAULT VALUES RETURNING id")
            outcome = str(cursor.fetchone()[0])
        except psycopg2.Error as error:
            outcome = repr(error)
        os.write(1, f"{name} {time.monotonic()} {outcome}\n".encode())
        if connection and (name == "each" or not outcome.isdigit()):
            connection.close()
            connection = None
        time.sleep(pause)


for number in range(3):
    threading.Thread(target=write, args=(f"kept{number}", 0.05)).start()
write("each", 0.2)
