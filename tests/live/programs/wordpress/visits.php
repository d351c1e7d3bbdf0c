<?php
/* Plugin Name: Visits
 * A typical plugin. It creates its table with WordPress's dbDelta, which compares the desired schema
 * with DESCRIBE and SHOW INDEX. The second schema adds a column and a key. A third call must find
 * nothing to change.
 */
function visits_wish($more_columns, $more_keys) {
    global $wpdb;
    return "CREATE TABLE {$wpdb->prefix}visits (
  id bigint(20) unsigned NOT NULL AUTO_INCREMENT,
  page varchar(191) NOT NULL DEFAULT '',
  happened datetime NOT NULL DEFAULT '0000-00-00 00:00:00',$more_columns
  PRIMARY KEY  (id),
  KEY page (page(50))$more_keys
) {$wpdb->get_charset_collate()};";
}

function visits_make() {
    require_once ABSPATH . 'wp-admin/includes/upgrade.php';
    $more = ["\n  weight double NOT NULL DEFAULT '1.5',\n  note longtext,", ",\n  UNIQUE KEY page_time (page,happened)"];
    $done = [dbDelta(visits_wish('', '')), dbDelta(visits_wish(...$more)), dbDelta(visits_wish(...$more))];
    update_option('visits_done', array_map('count', $done));
}
register_activation_hook(__FILE__, 'visits_make');

function visits_page() {
    global $wpdb;
    $table = "{$wpdb->prefix}visits";
    $wpdb->replace($table, ['page' => "it's 100%", 'happened' => '2024-02-29 12:00:00']);
    $wpdb->query($wpdb->prepare("INSERT INTO $table (page, note) VALUES (%s, %s)
        ON DUPLICATE KEY UPDATE note = VALUES(note), weight = weight + 1", 'start', 'again'));
    $wpdb->update($table, ['weight' => 4.25], ['page' => "it's 100%"]);
    $sum = $wpdb->get_row("SELECT SQL_CALC_FOUND_ROWS COUNT(*) AS pages, SUM(weight) AS weight FROM $table");
    return wp_json_encode([$sum, get_option('visits_done'), $wpdb->last_error]);
}
add_shortcode('visits', 'visits_page');
