<?php
/* WordPress's configuration for the test. It names the database and a writable directory. */
define('DB_NAME', 'wordpress');
define('DB_USER', getenv('DATABASE_USER') ?: 'root');
define('DB_PASSWORD', getenv('DATABASE_PASSWORD') ?: '');
define('DB_HOST', (getenv('DATABASE_HOST') ?: '127.0.0.1') . ':' . getenv('DATABASE_PORT'));
define('DB_CHARSET', 'utf8mb4');
define('DB_COLLATE', '');
define('WP_DEBUG', true);
define('WP_DEBUG_DISPLAY', false);
define('WP_DEBUG_LOG', getenv('SITE_LOG'));
define('WP_HTTP_BLOCK_EXTERNAL', true);
define('DISABLE_WP_CRON', true);
$table_prefix = 'wp_';
require_once ABSPATH . 'wp-settings.php';
