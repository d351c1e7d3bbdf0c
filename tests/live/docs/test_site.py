"""Builds the documentation site, and checks its links, its search and its rendering (etc/site/README.md)."""
import html
import json
import pathlib
import re
import subprocess
import sys

import pytest

import browser
from live import ROOT, output_of, wait_until

SEARCHES = dict(re.findall(r"^([^#\n]+): (.*)", pathlib.Path(__file__).with_name("searches.txt").read_text(), re.M))
# These searches must lead straight to a page with this text.
FIRST_TASKS = {"connect from Java": "DriverManager", "load a dump": "tessera import", "restore yesterday's table": "--backup ID",
               "add a host": "tessera invite"}


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    folder = tmp_path_factory.mktemp("site")
    output_of([f"{ROOT}/etc/site/build", str(folder)], timeout=500)
    return folder


def missed_searches(results):
    """Takes the addresses that each of SEARCHES has found."""
    return {query: found[:3] for query, found in zip(SEARCHES, results, strict=True)
            if not any("internals/" not in address and pathlib.Path(address).stem in SEARCHES[query].split()
                       for address in found[:1 if query in FIRST_TASKS else 3])}


def test_searches_in_the_words_of_users_find_their_pages(site):
    program = f"""const lunr = require("./lunr.min.js");
        {(site / "assets/search_index.js").read_text()}
        {(site / "assets/search_data.js").read_text()}
        const index = new SearchIndex(SEARCH_DATA);
        for (const query of {json.dumps(list(SEARCHES))}) console.log(...index.search(query).sections.slice(0, 3).map((hit) => hit.page));"""
    lines = subprocess.check_output(["node"], input=program, text=True, cwd=site / "assets").splitlines()
    assert missed_searches(map(str.split, lines)) == {}


def test_no_page_loads_anything_from_the_network(site):
    remote = re.compile(r'<(?:link|script|img)\b[^>]*(?:src|href)="(?:\w+:)?//')
    assert [page for page in site.rglob("*.html") if remote.search(page.read_text())] == []


@pytest.mark.parametrize("link, output, complaint", [
    ("gone.c", "site", "broken link to gone.c"),
    ("docs/start.md#gone", "site", "broken link to docs/start.html#gone"),
    ("docs/start.md#title", "docs", "would be deleted")])
def test_the_build_refuses_a_broken_link_and_a_foreign_directory(tmp_path, link, output, complaint):
    (tmp_path / "docs").mkdir()
    for name, text in (("README.md", f"[link]({link})"), ("docs/README.md", ""), ("docs/start.md", "")):
        (tmp_path / name).write_text(f"# Title\n\n{text}\n")
    result = subprocess.run([sys.executable, f"{ROOT}/etc/site/generate.py", output], cwd=tmp_path, capture_output=True, text=True, check=False)
    assert result.returncode != 0 and complaint in result.stderr


def outline(markup):
    """Returns the words of a page, and the tags that give them a structure."""
    markup = re.sub(r'<!--.*?-->|<a class="headerlink".*?</a>', "", markup, flags=re.S)
    markup = re.sub(r"<(/?(?:h\d|[ou]l|li|t[rdh]|pre|code|em|strong|a|blockquote))\b[^>]*>", r" [\1] ", markup)
    return html.unescape(re.sub(r"<[^>]*>", "", markup)).split()


@pytest.mark.slow
def test_pages_have_the_same_words_lists_and_tables_as_on_github(site):
    differences = []
    for page in site.rglob("*.html"):
        source = pathlib.Path(ROOT, page.relative_to(site)).with_name("README.md" if page.stem == "index" else f"{page.stem}.md")
        if source.exists():
            ours = outline(re.search(r"<h1.*</article>", page.read_text(), re.S)[0])
            theirs = outline(output_of(["cmark-gfm", "--extension", "table", str(source)]))
            if ours != theirs:
                at = next(at for at, (a, b) in enumerate(zip([*ours, None], [*theirs, None])) if a != b)
                differences.append(f"{source}: " + " INSTEAD OF ".join(" ".join(words[max(at - 6, 0):at + 6]) for words in (ours, theirs)))
    assert not differences, "\n".join(differences)


@pytest.mark.slow
@pytest.mark.parametrize("width", [1360, 375])
def test_a_reader_searches_the_files_in_a_browser(site, width):
    with browser.Browser((site / "index.html").as_uri()) as reader:
        reader.set_window(width)
        reader.screenshot(f"home-{width}")
        for query, answer in FIRST_TASKS.items():
            before = reader.driver.current_url
            reader.press("/")
            reader.press(query, browser.ENTER)
            assert wait_until(lambda: reader.driver.current_url != before and reader.texts(".search-box"), 60)
            assert answer in reader.text("article")
            assert reader.script("return document.documentElement.scrollWidth") <= width
            reader.screenshot(f"{query.split()[0]}-{width}")
        reader.fill(".search-box input", "backup")
        reader.await_text(".search-results a")  # From now on, the results follow the input at once.
        reader.screenshot(f"search-{width}")
        results = []
        for query in SEARCHES:
            reader.fill(".search-box input", query)
            results.append(reader.script("return [...document.querySelectorAll('.search-results a')].map((link) => link.href)"))
        assert missed_searches(results) == {}
        assert reader.errors() == []
