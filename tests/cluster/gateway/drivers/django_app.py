"""django_app.py SETTINGS QUERY: see cases_applications.py."""
import runpy
import sys
import time

from django.conf import settings
from django.db import Error, close_old_connections, connections, transaction

settings.configure(DATABASES=runpy.run_path(sys.argv[1])["DATABASES"])
for alias in ("default", "replica"):
    with connections[alias].cursor() as cursor:
        cursor.execute(sys.argv[2])
        print(cursor.fetchone()[0])
for attempt in range(300):
    try:
        with transaction.atomic(), connections["default"].cursor() as cursor:
            cursor.execute(sys.argv[2])
            print(cursor.fetchone()[0], flush=True)
            sys.stdin.read()
        break
    except Error:
        close_old_connections()  # as at the end of each request
        time.sleep(0.2)
