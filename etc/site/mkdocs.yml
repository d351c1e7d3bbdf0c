# generate.py adds the pages and the navigation, so run etc/site/build instead of mkdocs.
site_name: Tessera
use_directory_urls: false # Without a server, a folder's address does not open its index.html.
strict: true
plugins: [] # README.md says why the theme's search is off.
theme:
  name: material
  font: false # The theme would download its fonts.
  icon: {logo: material/view-grid}
  features: [content.code.copy, navigation.footer]
extra: {generator: false}
extra_css: [assets/site.css]
extra_javascript: [assets/search_box.js]
markdown_extensions:
  - sane_lists
  - pymdownx.highlight
  - pymdownx.superfences
  - toc:
      permalink: true
      slugify: !!python/object/apply:pymdownx.slugs.slugify {kwds: {case: lower}} # GitHub's anchors
