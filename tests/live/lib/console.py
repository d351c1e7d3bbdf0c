"""A client of the web console's API, without a browser."""
import collections
import http.client
import json
import ssl
import time
import urllib.parse

Reply = collections.namedtuple("Reply", "status headers body")
POST_HEADERS = {"Content-Type": "application/json", "X-Tessera-Console": "1"}


class Console:
    """One browser, with its cookie. `source` is its address, which the console sees."""

    def __init__(self, url, source=None, ca_file=None):
        parts = urllib.parse.urlsplit(url)
        self.url, self.host, self.port, self.source, self.cookie = url, parts.hostname, parts.port, source, None
        self.tls = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        if ca_file:
            self.tls.load_verify_locations(ca_file)
        else:
            self.tls.check_hostname, self.tls.verify_mode = False, ssl.CERT_NONE

    def send(self, path, body=None, headers=(), plain=False):
        """Sends a GET, or a POST if there is a body, and returns the connection. A header with the value None is left out."""
        options = {"timeout": 120, "source_address": self.source and (self.source, 0)}
        connection = (http.client.HTTPConnection(self.host, self.port, **options) if plain else
                      http.client.HTTPSConnection(self.host, self.port, context=self.tls, **options))
        headers = {"Cookie": self.cookie, **({} if body is None else POST_HEADERS), **dict(headers)}
        connection.request("GET" if body is None else "POST", path, body if isinstance(body, (bytes, type(None))) else json.dumps(body),
                           {name: value for name, value in headers.items() if value is not None})
        return connection

    def receive(self, connection):
        response = connection.getresponse()
        body = response.read()
        connection.close()
        if "Set-Cookie" in response.headers:
            self.cookie = response.headers["Set-Cookie"].split(";")[0]
        is_json = response.headers["Content-Type"] == "application/json"
        return Reply(response.status, response.headers, json.loads(body) if is_json else body.decode())

    def request(self, *arguments, **options):
        return self.receive(self.send(*arguments, **options))

    def ok(self, *arguments, **options):
        reply = self.request(*arguments, **options)
        assert reply.status == 200, reply.body
        return reply.body

    def try_login(self, user="root", password="", **options):
        return self.request("/api/login", {"user": user, "password": password}, **options)

    def log_in(self, user="root", password=""):
        reply = self.try_login(user, password)
        assert reply.status == 200, reply.body
        return self

    def sql(self, sql, **options):
        return self.ok("/api/sql", {"sql": sql, **options})

    def rows(self, sql, **options):
        result = self.sql(sql, **options)
        assert "error" not in result, result
        return result["rows"]

    def health(self):
        return self.ok("/api/health")

    def history(self, query, **parameters):
        """Returns the rows of a query of the last hour, as dictionaries."""
        deadline = time.monotonic() + 60
        # As the pages do, it asks again while the console cannot check the account and has not seen an outage yet.
        while (reply := self.request("/api/history", {"query": query, "last_s": 3600, **parameters})).status == 503 and time.monotonic() < deadline:
            self.health()
            time.sleep(0.1)
        assert reply.status == 200, reply.body
        result = reply.body
        return [dict(zip(result["columns"], row)) for row in result["rows"]]

    def events(self, kind=None):
        return [event["text"] for event in self.history("events", kind=kind)]

    def statements(self, search, kind=0, **filters):
        return self.history("statements", search=search, kind=kind, **filters)
