#!/usr/bin/python3
"""Applications as they are: Django's own (admin, auth, contenttypes, sessions) on a replicated pool, and what others are built
with: Sequelize, TypeORM, Knex, Rails' ActiveRecord, SQLAlchemy with its own tests for dialects. Whole applications are in websites.py.

Django's migrations run forward, back and forward again; then somebody logs in and uses the admin's pages, which read and write
through relations, transactions and sessions. The mappers make tables with relations, change and read them, and compare what they
find in information_schema with what they want. Nothing is told to them but where the server is.
"""
import os
import re
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "lib"))
from live import PROGRAMS, Cases, Cluster, expect, node_program, output_of  # noqa: E402

import django  # noqa: E402
from django.conf import settings  # noqa: E402

OWN = ["admin", "auth", "contenttypes", "sessions", "messages"]
MIDDLEWARE = ["sessions.middleware.SessionMiddleware", "auth.middleware.AuthenticationMiddleware",
              "messages.middleware.MessageMiddleware"]
PROCESSORS = ["django.template.context_processors.request", "django.contrib.auth.context_processors.auth",
              "django.contrib.messages.context_processors.messages"]
TEMPLATES = [{"BACKEND": "django.template.backends.django.DjangoTemplates", "APP_DIRS": True,
              "OPTIONS": {"context_processors": PROCESSORS}}]


def set_up(port):
    settings.configure(
        DATABASES={"default": {"ENGINE": "django.db.backends.mysql", "HOST": "127.0.0.1", "PORT": port, "USER": "root",
                               "NAME": "site"}},
        INSTALLED_APPS=[f"django.contrib.{name}" for name in OWN], MIDDLEWARE=[f"django.contrib.{m}" for m in MIDDLEWARE],
        TEMPLATES=TEMPLATES, ROOT_URLCONF=__name__, ALLOWED_HOSTS=["*"], SECRET_KEY="a test's",
        DEFAULT_AUTO_FIELD="django.db.models.AutoField", ATOMIC_REQUESTS=True)
    django.setup()
    from django.contrib import admin
    from django.urls import path
    globals()["urlpatterns"] = [path("admin/", admin.site.urls)]


def migrate():
    from django.core.management import call_command
    from django.db import connection
    call_command("migrate", verbosity=0)
    call_command("migrate", "admin", "zero", verbosity=0)
    call_command("migrate", "auth", "0006", verbosity=0)
    expect("django_admin_log" not in connection.introspection.table_names(), "a table outlived its migration")
    call_command("migrate", verbosity=0)
    with connection.cursor() as cursor:
        found = connection.introspection.get_relations(cursor, "auth_user_groups")
    expect(set(found) == {"user_id", "group_id"}, f"the relations are {found}")
    call_command("check", databases=["default"], verbosity=0)


def post(client, page, form, text):
    answer = client.post(page, form, follow=True)
    expect(answer.status_code == 200 and text in answer.content.decode(), f"{page} answers {answer.status_code}")


def use_admin():
    from django.contrib.auth.models import Group, Permission, User
    from django.test import Client
    User.objects.create_superuser("ann", "ann@example.com", "secret")
    client = Client()
    expect(client.login(username="ann", password="secret"), "no login")
    rights = list(Permission.objects.order_by("id").values_list("id", flat=True)[:3])
    post(client, "/admin/auth/group/add/", {"name": "Readers é", "permissions": rights}, "was added successfully")
    group = Group.objects.get(name="readers É")
    post(client, "/admin/auth/user/add/", {"username": "bob", "password1": "dk39slw0", "password2": "dk39slw0"}, "bob")
    User.objects.get(username="bob").groups.add(group)
    expect(list(User.objects.filter(groups__permissions=rights[0]).values_list("username", flat=True)) == ["bob"],
           "a query over four tables finds somebody else")
    expect("Readers" in client.get("/admin/auth/group/?q=read&o=-1").content.decode(), "the list lacks the group")
    post(client, f"/admin/auth/group/{group.id}/delete/", {"post": "yes"}, "was deleted successfully")
    expect(User.objects.get(username="bob").groups.count() == 0, "the relation outlived the group")
    expect(client.get("/admin/").status_code == 200, "the session is gone")


def mapper(name, port):
    text = node_program(f"{name}.js", str(port))
    expect(f"{name} done" in text, text)


def rails(port):
    text = output_of(["ruby", os.path.join(PROGRAMS, "rails.rb"), str(port)])
    expect("rails done" in text, text)


def sqlalchemy(port):
    """More than 480 tests; the others are about what MySQL has not, see programs/sqlalchemy/conftest.py."""
    address = f"mysql+pymysql://root@127.0.0.1:{port}/test?charset=utf8mb4"
    text = output_of([sys.executable, "-B", "-m", "pytest", "-q", "--tb=short", "-p", "no:cacheprovider", "--dburi", address],
                     cwd=os.path.join(PROGRAMS, "sqlalchemy"))
    passed = re.search(r"(\d+) passed", text)
    expect(passed and int(passed.group(1)) >= 480, text[-2000:])


def main():
    cases = Cases()
    with Cluster("--storage", "2", "--replicas", "2", "--sql", "4") as cluster:
        cluster.mysql("CREATE DATABASE site")
        set_up(cluster.port)
        cases.run("Django's migrations, forward and back", migrate)
        cases.run("Django's admin, auth and sessions", use_admin)
        for name in ("sequelize", "typeorm", "knex"):
            cluster.mysql(f"CREATE DATABASE {name}")
            cases.run(f"Node: {name}", mapper, name, cluster.port)
        cluster.mysql("CREATE DATABASE rails; CREATE DATABASE test; CREATE DATABASE test_schema")
        cases.run("Rails: migrations, its dump of the schema, models", rails, cluster.port)
        cases.run("SQLAlchemy's tests for dialects", sqlalchemy, cluster.port)
    cases.end()


if __name__ == "__main__":
    main()
