"""django_app.py SETTINGS QUERY: see cases_applications.py."""
import runpy
import sys

from django.conf import settings
from django.db import connections

settings.configure(DATABASES=runpy.run_path(sys.argv[1])["DATABASES"])
for alias in ("default", "replica"):
    with connections[alias].cursor() as cursor:
        cursor.execute(sys.argv[2])
        print(cursor.fetchone()[0])
