#!/usr/bin/python3
"""mediawiki.py SECONDS: tests Debian's MediaWiki on a cluster with two replicas.

The test installs a wiki, edits and searches pages, visits the special pages, and runs the maintenance scripts. A
database error in a page, in MediaWiki's log or in the output of a script is a failure. The test ignores SECONDS and
takes about a minute.
"""
import json
import os
import re
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "live", "lib"))
from live import Cases, Cluster, expect, output_of  # noqa: E402
from pages import Site, plain, shows  # noqa: E402

FILES, PASSWORD = "/usr/share/mediawiki", "dk39slw0dk39"
ERROR = re.compile(r"Database error|DBQueryError|DBUnexpectedError|Error \d{4}")
NOT_VISITED = {"Userlogout", "RunJobs", "GoToInterwiki", "Recentchangeslinked"}  # The last two need the name of a page.
SETTINGS = """
$wgServer = '{address}'; $wgDBerrorLog = '{log}'; $wgShowExceptionDetails = true;
$wgRateLimits = []; $wgMiserMode = false; $wgJobRunRate = 0;
"""
SCRIPTS = [
    "update.php --quick", "rebuildall.php", "refreshLinks.php", "updateSpecialPages.php", "initSiteStats.php --update",
    "showSiteStats.php", "dumpBackup.php --full --quiet", "cleanupTitles.php", "namespaceDupes.php", "updateCollation.php --force",
    "purgeOldText.php --purge", "updateSearchIndex.php", "recountCategories.php --mode=pages", "attachLatest.php",
    "deleteOldRevisions.php --delete", "rebuildtextindex.php", "runJobs.php",
]


class Wiki:
    """Installs a wiki, runs its maintenance scripts, and calls its API as a logged-in user."""

    def __init__(self, cluster):
        self.directory, self.token, self.site = cluster.directory, "", None
        self.settings, self.log = (os.path.join(cluster.directory, name) for name in ("LocalSettings.php", "errors.log"))
        options = {"dbserver": f"127.0.0.1:{cluster.port}", "dbname": "wiki", "dbuser": "root", "dbpass": "", "pass": PASSWORD,
                   "scriptpath": "", "server": "http://127.0.0.1", "confpath": cluster.directory, "lang": "en"}
        text = output_of(["php", f"{FILES}/maintenance/install.php", *(f"--{key}={options[key]}" for key in options), "Wiki", "Ann"])
        shows(text, "successfully installed")

    def visit(self, site):
        self.site = site
        with open(self.settings, "a", encoding="utf-8") as settings:
            settings.write(SETTINGS.format(address=site.address, log=self.log))

    def script(self, name):
        file, *options = name.split()
        text = output_of(["php", f"{FILES}/maintenance/{file}", f"--conf={self.settings}", *options], cwd=self.directory)
        expect(not ERROR.search(text), f"{name}: {text[-2000:]}")

    def ask(self, action, **values):
        form = {"action": action, "format": "json", "formatversion": 2, "token": self.token, **values}
        answer = json.loads(self.site.page("/api.php", form))
        expect("error" not in answer, f"{action}: {answer}")
        return answer

    def query(self, **values):
        return self.ask("query", **values)["query"]

    def log_in(self):
        token = self.query(meta="tokens", type="login")["tokens"]["logintoken"]
        answer = self.ask("login", lgname="Ann", lgpassword=PASSWORD, lgtoken=token)
        expect(answer["login"]["result"] == "Success", f"no login: {answer}")
        self.token = self.query(meta="tokens")["tokens"]["csrftoken"]


def write(wiki):
    wiki.log_in()
    for i in range(1, 13):
        text = f"The '''hedgehog''' {i} eats cheese. [[Hedgehog {i % 12 + 1}]] [[Category:Animals]] {{{{Note|{i}}}}}"
        wiki.ask("edit", title=f"Hedgehog {i}", text=text, summary="new ñ")
    wiki.ask("edit", title="Template:Note", text="<small>Noted {{{1}}}</small>")
    for drink in ("wine", "tea"):
        wiki.ask("edit", title="Hedgehog 1", appendtext=f"\n== Drinks ==\nWith {drink}.")
    wiki.ask("move", **{"from": "Hedgehog 2", "to": "Igel é"})
    wiki.ask("delete", title="Hedgehog 3")
    wiki.ask("undelete", title="Hedgehog 3")
    wiki.ask("protect", title="Hedgehog 4", protections="edit=sysop")
    wiki.script("runJobs.php")


def read(wiki):
    shows(wiki.site.page("/index.php?title=Hedgehog_1"), "With tea", "Noted 1")
    shows(wiki.site.page("/index.php?title=Hedgehog_1&action=history"), "new ñ", "80 bytes +80")
    shows(wiki.site.page("/index.php?title=Hedgehog_1&diff=cur&oldid=prev"), "Latest revision", "With tea")
    for words, count in (("hedgehog cheese", 12), ("hedgehog wine", 1), ('"with tea"', 1), ("hedge*", 12)):
        hits = wiki.query(list="search", srsearch=words, srwhat="text")["searchinfo"]["totalhits"]
        expect(hits == count, f"{words} finds {hits} pages, not {count}")
    members = wiki.query(list="categorymembers", cmtitle="Category:Animals", cmlimit=50)["categorymembers"]
    expect([page["title"] for page in members][-2:] == ["Hedgehog 9", "Igel é"], f"the category has {members}")
    revisions = wiki.query(prop="revisions", titles="Hedgehog 1", rvlimit=50)["pages"][0]["revisions"]
    expect(len(revisions) == 3, f"the history is {revisions}")


def visit_special_pages(wiki):
    names = {page["realname"] for page in wiki.query(meta="siteinfo", siprop="specialpagealiases")["specialpagealiases"]}
    expect(len(names) > 100, f"only {names}")
    for name in sorted(names - NOT_VISITED):
        page = wiki.site.page(f"/index.php?title=Special:{name}")
        expect(not ERROR.search(page), f"{name}: {plain(page)[:1500]}")


def expect_no_errors(wiki):
    text = ""
    if os.path.exists(wiki.log):
        with open(wiki.log, encoding="utf-8") as log:
            text = log.read()
    expect(not text, text[:3000])


def main():
    cases = Cases()
    with Cluster("--storage", "2", "--replicas", "2") as cluster:
        wiki = Wiki(cluster)
        with Site(FILES, os.path.join(cluster.directory, "php.log"), (), {"MW_CONFIG_FILE": wiki.settings}) as site:
            wiki.visit(site)
            cases.run("pages are written, moved, deleted", write, wiki)
            cases.run("and read, searched, compared", read, wiki)
            cases.run("all special pages", visit_special_pages, wiki)
            for name in SCRIPTS:
                cases.run(name, wiki.script, name)
            cases.run("and read after that", visit_special_pages, wiki)
            cases.run("no error is in its log", expect_no_errors, wiki)
    cases.end()


if __name__ == "__main__":
    main()
