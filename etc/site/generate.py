"""generate.py DIR: builds the site of the tree in the working directory. README.md in this folder has the design."""
import html.parser
import json
import logging
import os
import pathlib
import re
import shutil
import sys
import tempfile
import urllib.parse

import mkdocs.commands.build
import mkdocs.config

HERE = pathlib.Path(__file__).resolve().parent
INDEX = "docs/README.md"
SEARCH_DATA = "assets/search_data.js"
IMAGES = (".png", ".svg")
CODE_OR_LINK = re.compile(r"^ *```.*?^ *```|`[^`\n]*`|\]\((?!\w+:)([^)\s#]+)", re.M | re.S)
INDEX_ROW = re.compile(r"^\| \[(.+?)\]\((.+?)\) \| (.*) \|$", re.M)
LIST_MARKER = re.compile(r" *(?:[-*]|(\d+)\.) +")


def read(path):
    return pathlib.Path(path).read_text(encoding="utf-8")


def resolve(page, link):
    return os.path.normpath(os.path.join(os.path.dirname(page), link)) if link else page


def page_of(path):
    """Returns the name under which MkDocs gets a file or a folder of the tree."""
    if os.path.isdir(path):
        return f"{path}/README.md"
    return path if path.endswith((".md", *IMAGES)) else f"{path}.md"


def address_of(page):
    return re.sub(r"\bREADME$", "index", page.removesuffix(".md")) + ".html"


def markdown_of(path):
    """Returns a document, or a page that shows a source file or lists a folder."""
    if os.path.exists(page_of(path)):
        return indent_lists(unescape_pipes(read(page_of(path))))
    if os.path.isdir(path):
        entries = sorted(pathlib.Path(path).glob("[!.]*"))
        return f"# {path}/\n\n" + "".join(f"- `{e.name}/`\n" if e.is_dir() else f"- [`{e.name}`]({e.name})\n" for e in entries)
    return f"# {path}\n\n````{pathlib.Path(path).suffix[1:].replace('cnf', 'ini')}\n{read(path)}\n````\n"


def unescape_pipes(text):
    """In a table's code, GitHub needs a backslash before a pipe, and Python-Markdown would print it."""
    return re.sub(r"(?m)^\|.*", lambda row: re.sub(r"`.*?`", lambda code: code[0].replace("\\|", "|"), row[0]), text)


def indent_lists(text):
    """Converts GitHub's lists for Python-Markdown, which needs four spaces for each level, and an empty line between a
    paragraph and an item."""
    lines, margins, in_fence, in_paragraph = [], [], False, False
    for line in text.split("\n"):
        marker = None if in_fence else LIST_MARKER.match(line)
        indent, follows_text = len(line) - len(line.lstrip()), bool(lines and lines[-1].strip())
        if marker and marker[1] not in (None, "1") and follows_text and indent >= max(margins, default=0):
            marker = None  # The number ends a sentence.
        if line.strip() and not in_fence and (marker or not follows_text):
            margins = [margin for margin in margins if margin <= indent]
            if marker and follows_text and in_paragraph:
                lines.append("")
            in_paragraph = not marker
        lines.append("    " * len(margins) + line[min(indent, max(margins, default=0)):])
        if marker:
            margins.append(marker.end())
        in_fence ^= line.lstrip().startswith("```")
    return "\n".join(lines)


def stage(folder):
    """Writes README.md, the pages of docs/ and all that they link to into the folder. Returns the documents among them."""
    paths = ["README.md", *sorted(map(str, pathlib.Path("docs").rglob("*.md")))]

    def follow(match):
        if not match[1]:
            return match[0]
        linked = resolve(page, match[1])
        if not os.path.exists(linked) or linked.startswith(("..", "/")):
            sys.exit(f"{page}: broken link to {match[1]}")
        if linked not in paths:
            paths.append(linked)
        return "](" + os.path.relpath(page_of(linked), os.path.dirname(page) or ".")

    for path in paths:  # follow() extends the list.
        page = page_of(path)
        (folder / page).parent.mkdir(parents=True, exist_ok=True)
        if path.endswith(IMAGES):
            shutil.copy(path, folder / page)
        else:
            (folder / page).write_text(CODE_OR_LINK.sub(follow, markdown_of(path)), encoding="utf-8")
    shutil.copytree(HERE / "assets", folder / "assets")
    shutil.copy("/usr/share/javascript/lunr/lunr.min.js", folder / "assets")
    return sorted({page for page in map(page_of, paths) if page.endswith(".md") and os.path.exists(page)})


def with_subpages(page):
    """The README of a folder of docs/ stands for the pages beside it too, in the order of its links."""
    if not re.fullmatch(r"docs/.*/README\.md", page):
        return page
    return [{"Overview": page}, *dict.fromkeys(resolve(page, name) for name in re.findall(r"\]\(([\w-]+\.md)", read(page)))]


def navigation():
    entries = [{"Overview": "README.md"}, {"Getting started": "docs/start.md"}, {"All pages": INDEX}]
    for section in read(INDEX).split("\n## ")[1:]:
        children = []
        for group, rows in re.findall(r"^\| (.+) \| Subject \|\n((?:\|.*\n)+)", section, re.M):
            pages = [{title: with_subpages(resolve(INDEX, link))} for title, link, _ in INDEX_ROW.findall(rows)]
            children += pages if group == "Page" else [{group: pages}]
        if children:
            entries.append({section.partition("\n")[0]: children})
    return entries


class BuiltPage(html.parser.HTMLParser):
    """The anchors, links and sections of a page's article."""

    def __init__(self, path):
        super().__init__()
        self.anchors, self.links, self.sections = {""}, [], []
        self.field, self.link = "text", None
        article = re.search(r"<h1.*</article>", read(path), re.S)[0]
        self.feed(re.sub(r'<a class="headerlink".*?</a>', "", article))

    def handle_starttag(self, tag, attrs):
        attributes = dict(attrs)
        self.anchors.add(attributes.get("id"))
        if re.fullmatch(r"h\d", tag):
            self.sections.append({"anchor": attributes["id"] if self.sections else "", "heading": "", "text": ""})
            self.field = "heading"
        elif tag == "a" and "href" in attributes:
            self.link = {"url": urllib.parse.urlsplit(urllib.parse.unquote(attributes["href"])), "label": ""}
            self.links.append(self.link)

    def handle_endtag(self, tag):
        if re.fullmatch(r"h\d", tag):
            self.field = "text"
        elif tag == "a":
            self.link = None

    def handle_data(self, data):
        self.sections[-1][self.field] += re.sub(r"\s+", " ", data)
        if self.link:
            self.link["label"] += data


def links_of(pages):
    """Yields the page, the target, the anchor and the label of each link within the site."""
    for address, page in pages.items():
        for link in page.links:
            if not link["url"].scheme:
                yield address, resolve(address, link["url"].path), link["url"].fragment, link["label"]


def broken_links(site, pages):
    return [f"{address}: broken link to {target}#{anchor}" for address, target, anchor, _ in links_of(pages)
            if not (site / target).is_file() or anchor not in (pages[target].anchors if target in pages else {""})]


def search_data(pages):
    """A section's labels are the texts of the links to it, and its subjects are what the index says of it."""
    sections = {(address, section["anchor"]): {**section, "page": address, "title": page.sections[0]["heading"], "labels": [], "subjects": []}
                for address, page in pages.items() for section in page.sections if address != address_of(INDEX)}
    labels = {(target, anchor, "subjects" if address == address_of(INDEX) else "labels", label.lower())
              for address, target, anchor, label in links_of(pages)}
    labels |= {(address_of(resolve(INDEX, link)), "", "subjects", subject) for _, link, subject in INDEX_ROW.findall(read(INDEX))}
    for target, anchor, field, label in sorted(labels):
        if (target, anchor) in sections:
            sections[target, anchor][field].append(label)
    synonyms = [line.split(":") for line in read(HERE / "synonyms.txt").splitlines() if line and line[0] != "#"]
    return {"sections": list(sections.values()), "synonyms": synonyms}


def main(output):
    if output.exists() and any(output.iterdir()) and not (output / SEARCH_DATA).exists():
        sys.exit(f"{output} has other files than a site, and they would be deleted. Name a new directory.")
    logging.basicConfig(level=logging.WARNING)
    with tempfile.TemporaryDirectory() as work:
        source, site = pathlib.Path(work, "source"), pathlib.Path(work, "site")
        documents = stage(source)
        mkdocs.commands.build.build(mkdocs.config.load_config(str(HERE / "mkdocs.yml"), docs_dir=str(source), site_dir=str(site), nav=navigation()))
        pages = {address: BuiltPage(site / address) for address in map(address_of, documents)}
        if broken := broken_links(site, pages):
            sys.exit("\n".join(broken))
        (site / SEARCH_DATA).write_text(f"const SEARCH_DATA = {json.dumps(search_data(pages))};\n")
        shutil.rmtree(output, ignore_errors=True)
        # These files serve only a web server, a debugger, or the theme's search.
        unused = shutil.ignore_patterns("404.html", "sitemap.*", "*.map", "lunr", "workers")
        shutil.copytree(site, output, ignore=unused, dirs_exist_ok=True)
    print(f"The site has {len(pages)} documents. Open {(output / 'index.html').as_uri()}")


if __name__ == "__main__":
    main(pathlib.Path(sys.argv[1]).resolve())
