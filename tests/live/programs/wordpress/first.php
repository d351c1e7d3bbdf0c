<?php
/* Runs before each page, so that WordPress reads the test's configuration instead of Debian's. */
define('ABSPATH', getenv('SITE_PAGES') . '/');
