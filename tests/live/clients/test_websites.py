"""Tests WordPress and phpMyAdmin, as Debian packages them, on a replicated cluster.

The tests use the applications through their web pages. Any database error on a page or in PHP's log
is a failure.
"""
import json
import os
import re
import shutil
import urllib.parse

import pytest

from live import PROGRAMS, REPLICATED, Cluster
from pages import Site, found, plain, shows

WORDPRESS = "/usr/share/wordpress"
PLACES = {
    "server": "databases status status/processes status/queries status/variables status/monitor variables "
              "collations engines plugins privileges replication export import sql",
    "database": "structure sql search multi-table-query export import operations routines events triggers designer data-dictionary",
    "table": "structure sql search change export import operations triggers relation find-replace",
}
EXPORT = {
    "export_type": "database", "export_method": "custom", "what": "sql", "output_format": "sendit", "asfile": "sendit",
    "sql_structure_or_data": "structure_and_data", "sql_create_table": 1, "sql_auto_increment": 1, "sql_insert_syntax": "both",
    "sql_max_query_size": 50000, "sql_type": "INSERT", "sql_hex_for_binary": 1, "sql_utc_time": 1, "sql_backquotes": 1,
    "filename_template": "@DATABASE@", "charset": "utf-8", "compression": "none",
}
OWN = os.path.join(PROGRAMS, "wordpress")
TABLES = ["wp_posts", "wp_options", "wp_users", "wp_terms"]
WANTED = {f"table_{part}[]": TABLES for part in ("select", "structure", "data")}
IMPORT = {"import_type": "database", "format": "sql", "charset_of_file": "utf-8", "sql_compatibility": "NONE"}


def wordpress_pages(directory):
    """Builds a document root of links to Debian's files, with its own configuration and content
    directory."""
    pages = os.path.join(directory, "wordpress")
    os.makedirs(pages)
    for name in os.listdir(WORDPRESS):
        if name not in ("wp-config.php", "wp-content", ".htaccess"):
            os.symlink(os.path.join(WORDPRESS, name), os.path.join(pages, name))
    os.symlink(os.path.join(OWN, "wp-config.php"), os.path.join(pages, "wp-config.php"))
    content = os.path.join(pages, "wp-content")
    for kind in ("themes", "plugins"):
        os.makedirs(os.path.join(content, kind))
    for theme in os.scandir(os.path.join(WORDPRESS, "wp-content/themes")):
        os.symlink(theme.path, os.path.join(content, "themes", theme.name))
    shutil.copy(os.path.join(OWN, "visits.php"), os.path.join(content, "plugins"))
    return pages


def install(site):
    shows(site.page("/wp-admin/install.php"), "Site Title")
    form = {"weblog_title": "Büro", "user_name": "ann", "admin_password": "secret", "admin_password2": "secret", "pw_weak": "1",
            "admin_email": "ann@example.com", "blog_public": "1", "language": ""}
    shows(site.page("/wp-admin/install.php?step=2", form), "Success!")
    site.page("/wp-login.php")
    form = {"log": "ann", "pwd": "secret", "testcookie": "1", "redirect_to": site.address + "/wp-admin/"}
    shows(site.page("/wp-login.php", form), "Dashboard", "Howdy, ann")
    site.page("/wp-admin/options-permalink.php")  # This page makes WordPress create the URL rules for tags.


@pytest.fixture(scope="module")
def cluster():
    with Cluster(*REPLICATED) as cluster:
        cluster.mysql("CREATE DATABASE wordpress")
        yield cluster


@pytest.fixture(scope="module")
def site(cluster):
    """A WordPress site that has installed itself, with its administrator logged in."""
    log = os.path.join(cluster.directory, "wordpress.log")
    pages = wordpress_pages(cluster.directory)
    environment = {"DATABASE_PORT": str(cluster.port), "SITE_LOG": log, "SITE_PAGES": pages}
    with Site(pages, log, [f"auto_prepend_file={OWN}/first.php"], environment) as site:
        install(site)
        yield site


def test_wordpress_installs_itself(site):
    shows(site.page("/"), "Büro")


def rest(site, path, values=None, method="POST", status=200):
    """Calls WordPress's REST API as the block editor does, with JSON and a nonce."""
    nonce = site.page("/wp-admin/admin-ajax.php?action=rest-nonce")
    headers = {"X-WP-Nonce": nonce, "Content-Type": "application/json", "X-HTTP-Method-Override": method}
    return json.loads(site.page(f"/index.php?rest_route=/wp/v2/{path}", json.dumps(values or {}), headers, status))


def publish(site):
    tag = rest(site, "tags", {"name": "Käse"}, status=201)["id"]
    text = "<!-- wp:paragraph --><p>Der Igel 🦔 isst 100% 'Käse'.</p><!-- /wp:paragraph -->"
    post = rest(site, "posts", {"title": "Igel & Käse", "content": text, "status": "publish", "tags": [tag]}, status=201)
    shows(site.page(post["link"]), "Igel & Käse", "Der Igel 🦔 isst 100%")
    form = {"comment_post_ID": post["id"], "comment_parent": 0, "comment": "Sehr gut!"}
    shows(site.page("/wp-comments-post.php", form), "Sehr gut!", "One response")
    rest(site, f"posts/{post['id']}", {"title": "Igel und Käse", "content": text.replace("isst", "frisst")})
    revisions = rest(site, f"posts/{post['id']}/revisions", method="GET")
    titles = [revision["title"]["rendered"] for revision in revisions]
    assert titles == ["Igel und Käse"], f"the revisions are {titles}"
    shows(site.page("/?s=IGEL+kase"), "Igel und Käse")
    shows(site.page("/?s=Hund"), "nothing matched")
    shows(site.page(f"/?tag={rest(site, f'tags/{tag}', method='GET')['slug']}"), "Igel und Käse")
    shows(site.page("/?feed=rss2"), "Igel und Käse")
    return post["id"]


def manage(site, post):
    shows(site.page("/wp-admin/edit.php?s=igel&orderby=title&order=asc"), "Igel und Käse", "1 item", "All (2)")
    shows(site.page("/wp-admin/edit-comments.php?comment_status=approved"), "Sehr gut!")
    for page in ("index", "upload", "edit-tags.php?taxonomy=category", "users", "profile", "options-general", "options-permalink",
                 "options", "export", "site-health.php?tab=debug", "update-core", "edit.php?post_type=page", "tools", "upgrade"):
        site.page(f"/wp-admin/{page}" + ("" if ".php" in page else ".php"))
    everything = site.page("/wp-admin/export.php?download=true&content=all")
    assert "🦔 frisst" in everything and "Sehr gut!" in everything, "the export lacks the post"
    rest(site, "users", {"username": "bob", "email": "bob@example.com", "password": "dk39slw0", "roles": ["editor"]}, status=201)
    assert [user["slug"] for user in rest(site, "users&orderby=name&order=desc", method="GET")] == ["bob", "ann"], \
        "the users"
    rest(site, f"posts/{post}", method="DELETE")
    trash = site.page("/wp-admin/edit.php?post_status=trash&post_type=post")
    shows(trash, "Igel und Käse")
    nonce = found(r'name="_wpnonce" value="(\w+)"', trash)
    shows(site.page(f"/wp-admin/edit.php?post_status=trash&post_type=post&delete_all=1&_wpnonce={nonce}"), "permanently deleted")
    site.page(f"/?p={post}", status=404)


def test_wordpress_publishes_searches_exports_and_deletes(site):
    manage(site, publish(site))


def test_a_wordpress_plugin_creates_and_alters_its_table(site):
    plugins = site.page("/wp-admin/plugins.php")
    shows(site.page("/wp-admin/" + found(r'href="(plugins.php\?action=activate&amp;plugin=visits.php[^"]*)"', plugins)), "Plugin activated")
    page = rest(site, "pages", {"title": "Visits", "content": "[visits]", "status": "publish"}, status=201)
    shows(site.page(page["link"]), '[{“pages”:”2″,”weight”:”6.75″},[1,3,0],””]')


def test_wordpress_logged_no_database_error(site):
    assert not site.complaints(), site.complaints()


def token_of(page):
    return found(r'name="token" value="([^"]*)"', page)


def administrate(site, cluster):
    """Visits phpMyAdmin's pages for a server, a database and a table, and then exports a database
    and imports it again."""
    cluster.mysql("CREATE USER eve IDENTIFIED BY 'secret'; GRANT ALL ON *.* TO eve WITH GRANT OPTION; CREATE DATABASE copy")
    form = {"pma_username": "eve", "pma_password": "secret", "server": 1, "token": token_of(site.page("/index.php"))}
    token = token_of(site.page("/index.php?route=/", form))
    for place, names in PLACES.items():
        for name in names.split():
            query = {"route": f"/{place}/{name}".rstrip("/"), "db": "wordpress", "table": "wp_posts"}
            page = re.sub(r"(?s)<noscript>.*?</noscript>", "", site.page("/index.php?" + urllib.parse.urlencode(query)))
            errors = re.findall(r"(?s)(?:alert alert-danger|MySQL said).{0,800}", page)
            assert not errors, f"{place} {name}: {plain(' '.join(errors))}"
    shows(site.page("/index.php?route=/sql&db=wordpress&table=wp_posts&pos=0"), "Showing rows 0 - ", "Sample Page")
    dump = site.page("/index.php?route=/export", {"token": token, "db": "wordpress", **WANTED, **EXPORT})
    answer = site.send_file("/index.php?route=/import", {"token": token, "db": "copy", **IMPORT}, "import_file", dump)
    shows(answer, "Import has been successfully finished")
    for table in TABLES:
        rows, copies = (cluster.mysql(f"SELECT * FROM {name}.{table} ORDER BY 1") for name in ("wordpress", "copy"))
        assert rows and rows == copies, f"{table} is not what was exported"


@pytest.mark.usefixtures("site")
def test_phpmyadmin_shows_exports_and_imports_a_database(cluster):
    socket = os.path.join(cluster.data, "sql1", "mysql.sock")
    log = os.path.join(cluster.directory, "phpmyadmin.log")
    with Site("/usr/share/phpmyadmin", log, [f"mysqli.default_socket={socket}"]) as admin:
        administrate(admin, cluster)
