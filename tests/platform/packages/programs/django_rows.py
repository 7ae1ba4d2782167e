"""A Django application with only the settings from `app add`. write_rows.py describes its lines."""
import os
import pathlib
import time

import django
from django.conf import settings

MARK = "card-4000-0000-0000-0002"

settings.configure(DATABASES={"default": {
    "ENGINE": "django.db.backends.postgresql", "HOST": os.environ["PGHOST"],
    "PORT": os.environ["PGPORT"], "NAME": os.environ["PGDATABASE"], "USER": os.environ["PGUSER"],
    "PASSWORD": pathlib.Path("/run/secrets/database_password").read_text()}})
django.setup()
from django.db import Error, connection  # noqa: E402

for _ in range(100_000):
    try:
        with connection.cursor() as cursor:
            cursor.execute("INSERT INTO orders (note) VALUES (%s) RETURNING id, note", [MARK])
            outcome = cursor.fetchone()[0]
    except Error as error:
        outcome = type(error).__name__
        connection.close()
    print("django", time.monotonic(), outcome, flush=True)
    time.sleep(0.2)
