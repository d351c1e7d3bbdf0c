"""Serves a PHP application from its Debian package with PHP's built-in web server, and visits its
pages.

The application's files stay where the package installed them. Its configuration and its log are in
the test's directory. Site.complaints() returns the log lines that indicate a database error.
"""
import html
import http.cookiejar
import os
import re
import signal
import socket
import subprocess
import time
import urllib.error
import urllib.parse
import urllib.request

from live import expect, free_port

FAULTY = re.compile(r"database error|SQLSTATE|mysqli|Fatal error|Uncaught", re.I)

BOUNDARY = "a-line-that-no-file-has"


class Site:
    """A context manager that serves the directory `pages`. `settings` are php.ini settings."""

    def __init__(self, pages, log, settings=(), environment=()):
        self.pages, self.log, self.port = pages, log, free_port()
        self.environment = dict(os.environ, PHP_CLI_SERVER_WORKERS="4", **dict(environment))
        self.settings = ["display_errors=0", "log_errors=1", f"error_log={log}", "opcache.enable_cli=1", *settings]
        self.address = f"http://127.0.0.1:{self.port}"
        self.browser = urllib.request.build_opener(urllib.request.HTTPCookieProcessor(http.cookiejar.CookieJar()))
        self.process, self.last = None, self.address

    def __enter__(self):
        options = [word for setting in self.settings for word in ("-d", setting)]
        with open(self.log + ".access", "w", encoding="utf-8") as access:
            self.process = subprocess.Popen(["php", *options, "-S", f"127.0.0.1:{self.port}", "-t", self.pages], stdout=access,
                                            stderr=access, stdin=subprocess.DEVNULL, env=self.environment, start_new_session=True)
        for _ in range(1200):
            with socket.socket() as s:
                if s.connect_ex(("127.0.0.1", self.port)) == 0:
                    return self
            time.sleep(0.05)
        raise RuntimeError("PHP's server does not listen")

    def __exit__(self, *_):
        os.killpg(self.process.pid, signal.SIGKILL)  # The process group includes PHP's workers.
        self.process.wait()

    def page(self, path, form=None, headers=(), status=200):
        """Returns the text of a page. A dict is posted as a form, and a string or bytes are posted
        unchanged."""
        if isinstance(form, dict):
            form = urllib.parse.urlencode(form, doseq=True)
        data = form.encode() if isinstance(form, str) else form
        address = urllib.parse.urljoin(self.address + "/", path)
        request = urllib.request.Request(address, data, {"Referer": self.last, **dict(headers)})
        try:
            with self.browser.open(request, timeout=60) as answer:
                text, got, self.last = answer.read().decode(errors="replace"), answer.status, answer.url
        except urllib.error.HTTPError as error:
            text, got = error.read().decode(errors="replace"), error.code
        expect(got == status, f"{path} answers {got}: {plain(text)[:1000]}\n{self.complaints()}")
        return text

    def send_file(self, path, form, name, text):
        """Posts a form with a file upload, as a browser does."""
        part = 'Content-Disposition: form-data; name="{}"{}\r\n\r\n{}\r\n'
        parts = [part.format(key, "", value) for key, value in form.items()]
        parts.append(part.format(name, f'; filename="{name}"', text))
        body = "".join(f"--{BOUNDARY}\r\n{part}" for part in parts) + f"--{BOUNDARY}--\r\n"
        return self.page(path, body, {"Content-Type": f"multipart/form-data; boundary={BOUNDARY}"})

    def complaints(self):
        if not os.path.exists(self.log):
            return ""
        with open(self.log, encoding="utf-8", errors="replace") as log:
            return "".join(line for line in log if FAULTY.search(line))


def plain(text):
    """Returns the visible text of an HTML page."""
    return " ".join(html.unescape(re.sub(r"(?s)<(script|style).*?</\1>|<[^>]*>", " ", text)).split())


def found(pattern, text):
    match = re.search(pattern, text)
    expect(match, f"no {pattern} in: {plain(text)[:1500]}")
    return html.unescape(match.group(1))


def shows(text, *words):
    for word in words:
        expect(word in plain(text), f"no {word!r} in: {plain(text)[:1500]}")
