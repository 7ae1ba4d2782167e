"""psycopg_client.py MODULE URI [unprepared]: see cases_drivers.py."""
import importlib
import sys
import time

driver = importlib.import_module(sys.argv[1])
options = {"prepare_threshold": None} if sys.argv[3:] == ["unprepared"] else {}
connection = None
while True:
    try:
        connection = connection or driver.connect(sys.argv[2], **options)
        cursor = connection.cursor()
        cursor.execute("INSERT INTO rounds (driver) VALUES (%s) RETURNING id, server",
                       [sys.argv[1]])
        row = cursor.fetchone()
        connection.commit()
        print("ok", *row, flush=True)
    except driver.Error as error:
        print("error", *str(error).split(), flush=True)
        if connection:
            connection.close()
        connection = None
    time.sleep(0.1)
