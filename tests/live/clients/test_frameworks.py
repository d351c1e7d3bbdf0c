"""Tests unmodified application frameworks on a replicated cluster: Django, Sequelize, TypeORM,
Knex, ActiveRecord and SQLAlchemy.

Each framework runs its migrations, compares information_schema with its models, and reads and
writes through relations. It is given only the server's address. test_websites.py tests whole
applications.
"""
import os
import re
import sys

import pytest

from live import PROGRAMS, REPLICATED, Cluster, node_program, output_of

OWN = ["admin", "auth", "contenttypes", "sessions", "messages"]
MIDDLEWARE = ["sessions.middleware.SessionMiddleware", "auth.middleware.AuthenticationMiddleware",
              "messages.middleware.MessageMiddleware"]
PROCESSORS = ["django.template.context_processors.request", "django.contrib.auth.context_processors.auth",
              "django.contrib.messages.context_processors.messages"]
TEMPLATES = [{"BACKEND": "django.template.backends.django.DjangoTemplates", "APP_DIRS": True,
              "OPTIONS": {"context_processors": PROCESSORS}}]


@pytest.fixture(scope="module")
def cluster():
    with Cluster(*REPLICATED, "--sql", "4") as cluster:
        yield cluster


@pytest.fixture(scope="module")
def django_site(cluster):
    """Configures Django with its own applications. Django is imported here, so that pytest can
    collect this file on a machine without it."""
    import django
    from django.conf import settings
    cluster.mysql("CREATE DATABASE site")
    settings.configure(
        DATABASES={"default": {"ENGINE": "django.db.backends.mysql", "HOST": "127.0.0.1", "PORT": cluster.port, "USER": "root",
                               "NAME": "site"}},
        INSTALLED_APPS=[f"django.contrib.{name}" for name in OWN], MIDDLEWARE=[f"django.contrib.{m}" for m in MIDDLEWARE],
        TEMPLATES=TEMPLATES, ROOT_URLCONF=__name__, ALLOWED_HOSTS=["*"], SECRET_KEY="a test's",
        DEFAULT_AUTO_FIELD="django.db.models.AutoField", ATOMIC_REQUESTS=True)
    django.setup()
    from django.contrib import admin
    from django.urls import path
    globals()["urlpatterns"] = [path("admin/", admin.site.urls)]


def test_django_migrates_forward_and_back(django_site):
    from django.core.management import call_command
    from django.db import connection
    call_command("migrate", verbosity=0)
    call_command("migrate", "admin", "zero", verbosity=0)
    call_command("migrate", "auth", "0006", verbosity=0)
    assert "django_admin_log" not in connection.introspection.table_names(), "a table outlived its migration"
    call_command("migrate", verbosity=0)
    with connection.cursor() as cursor:
        found = connection.introspection.get_relations(cursor, "auth_user_groups")
    assert set(found) == {"user_id", "group_id"}, f"the relations are {found}"
    call_command("check", databases=["default"], verbosity=0)


def post(client, page, form, text):
    answer = client.post(page, form, follow=True)
    assert answer.status_code == 200 and text in answer.content.decode(), f"{page} answers {answer.status_code}"


def test_django_admin_auth_and_sessions(django_site):
    from django.contrib.auth.models import Group, Permission, User
    from django.core.management import call_command
    from django.test import Client
    call_command("migrate", verbosity=0)
    User.objects.create_superuser("ann", "ann@example.com", "secret")
    client = Client()
    assert client.login(username="ann", password="secret"), "no login"
    rights = list(Permission.objects.order_by("id").values_list("id", flat=True)[:3])
    post(client, "/admin/auth/group/add/", {"name": "Readers é", "permissions": rights}, "was added successfully")
    group = Group.objects.get(name="readers É")
    post(client, "/admin/auth/user/add/", {"username": "bob", "password1": "dk39slw0", "password2": "dk39slw0"}, "bob")
    User.objects.get(username="bob").groups.add(group)
    assert list(User.objects.filter(groups__permissions=rights[0]).values_list("username", flat=True)) == ["bob"], \
        "a query over four tables finds other users"
    assert "Readers" in client.get("/admin/auth/group/?q=read&o=-1").content.decode(), "the list lacks the group"
    post(client, f"/admin/auth/group/{group.id}/delete/", {"post": "yes"}, "was deleted successfully")
    assert User.objects.get(username="bob").groups.count() == 0, "the relation outlived the group"
    assert client.get("/admin/").status_code == 200, "the session is gone"


@pytest.mark.parametrize("name", ["sequelize", "typeorm", "knex"])
def test_node_orm(cluster, name):
    cluster.mysql(f"CREATE DATABASE {name}")
    text = node_program(f"{name}.js", str(cluster.port))
    assert f"{name} done" in text, text


def test_rails(cluster):
    cluster.mysql("CREATE DATABASE rails")
    text = output_of(["ruby", os.path.join(PROGRAMS, "rails.rb"), str(cluster.port)])
    assert "rails done" in text, text


def test_sqlalchemy_dialect_suite(cluster):
    """Runs SQLAlchemy's own tests for dialects. programs/sqlalchemy/conftest.py excludes those for
    features that MySQL lacks."""
    cluster.mysql("CREATE DATABASE test; CREATE DATABASE test_schema")
    address = f"mysql+pymysql://root@127.0.0.1:{cluster.port}/test?charset=utf8mb4"
    text = output_of([sys.executable, "-B", "-m", "pytest", "-q", "--tb=short", "-p", "no:cacheprovider", "--dburi", address],
                     cwd=os.path.join(PROGRAMS, "sqlalchemy"))
    passed = re.search(r"(\d+) passed", text)
    assert passed and int(passed.group(1)) >= 480, text[-2000:]
