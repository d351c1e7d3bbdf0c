"""Runs the examples for Django of docs/developing/frameworks.md. clients/test_retries.py describes the dialogue."""
import runpy

from django.conf import settings
from django.db import connection

settings.configure(DATABASES=runpy.run_path("settings.py")["DATABASES"])
retrying_transaction = runpy.run_path("retrying.py")["retrying_transaction"]


@retrying_transaction
def work():
    statement = input("begun\n")
    while statement:
        with connection.cursor() as cursor:
            cursor.execute(statement)
        statement = input("executed\n")


while True:
    work()
    print("committed", flush=True)
