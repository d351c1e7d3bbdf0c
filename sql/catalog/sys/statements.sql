-- statements.sql: the views of the sys schema about statements.

CREATE VIEW `x$statement_analysis` AS
SELECT digest_text AS query, schema_name AS db, IF(sum_no_index_used > 0, '*', '') AS full_scan,
    count_star AS exec_count, count_secondary AS exec_secondary_count, sum_errors AS err_count, sum_warnings AS warn_count,
    sum_timer_wait AS total_latency, max_timer_wait AS max_latency, avg_timer_wait AS avg_latency,
    sum_lock_time AS lock_latency, sum_cpu_time AS cpu_latency,
    sum_rows_sent AS rows_sent, ROUND(sum_rows_sent / count_star) AS rows_sent_avg,
    sum_rows_examined AS rows_examined, ROUND(sum_rows_examined / count_star) AS rows_examined_avg,
    sum_rows_affected AS rows_affected, ROUND(sum_rows_affected / count_star) AS rows_affected_avg,
    sum_created_tmp_tables AS tmp_tables, sum_created_tmp_disk_tables AS tmp_disk_tables,
    sum_sort_rows AS rows_sorted, sum_sort_merge_passes AS sort_merge_passes,
    max_controlled_memory AS max_controlled_memory, max_total_memory AS max_total_memory,
    digest AS digest, first_seen AS first_seen, last_seen AS last_seen
FROM performance_schema.events_statements_summary_by_digest
ORDER BY sum_timer_wait DESC;

CREATE VIEW statement_analysis AS
SELECT sys.format_statement(x.query) AS query, db, full_scan, exec_count, err_count, warn_count,
    FORMAT_PICO_TIME(x.total_latency) AS total_latency, FORMAT_PICO_TIME(x.max_latency) AS max_latency,
    FORMAT_PICO_TIME(x.avg_latency) AS avg_latency, FORMAT_PICO_TIME(x.lock_latency) AS lock_latency,
    FORMAT_PICO_TIME(x.cpu_latency) AS cpu_latency, rows_sent, rows_sent_avg, rows_examined, rows_examined_avg,
    rows_affected, rows_affected_avg, tmp_tables, tmp_disk_tables, rows_sorted, sort_merge_passes,
    FORMAT_BYTES(x.max_controlled_memory) AS max_controlled_memory, FORMAT_BYTES(x.max_total_memory) AS max_total_memory,
    digest, first_seen, last_seen
FROM sys.`x$statement_analysis` AS x
ORDER BY x.total_latency DESC;

CREATE VIEW `x$statements_with_full_table_scans` AS
SELECT digest_text AS query, schema_name AS db, count_star AS exec_count, sum_timer_wait AS total_latency,
    sum_no_index_used AS no_index_used_count, sum_no_good_index_used AS no_good_index_used_count,
    ROUND(sum_no_index_used / count_star * 100) AS no_index_used_pct,
    sum_rows_sent AS rows_sent, sum_rows_examined AS rows_examined,
    ROUND(sum_rows_sent / count_star) AS rows_sent_avg, ROUND(sum_rows_examined / count_star) AS rows_examined_avg,
    first_seen AS first_seen, last_seen AS last_seen, digest AS digest
FROM performance_schema.events_statements_summary_by_digest
WHERE sum_no_index_used > 0 AND digest_text NOT LIKE 'SHOW%'
ORDER BY no_index_used_pct DESC, total_latency DESC;

CREATE VIEW statements_with_full_table_scans AS
SELECT sys.format_statement(x.query) AS query, db, exec_count, FORMAT_PICO_TIME(x.total_latency) AS total_latency,
    no_index_used_count, no_good_index_used_count, no_index_used_pct, rows_sent, rows_examined, rows_sent_avg,
    rows_examined_avg, first_seen, last_seen, digest
FROM sys.`x$statements_with_full_table_scans` AS x
ORDER BY x.no_index_used_pct DESC, x.total_latency DESC;

CREATE VIEW `x$statements_with_errors_or_warnings` AS
SELECT digest_text AS query, schema_name AS db, count_star AS exec_count,
    sum_errors AS errors, 100 * (sum_errors / count_star) AS error_pct,
    sum_warnings AS warnings, 100 * (sum_warnings / count_star) AS warning_pct,
    first_seen AS first_seen, last_seen AS last_seen, digest AS digest
FROM performance_schema.events_statements_summary_by_digest
WHERE sum_errors + sum_warnings > 0
ORDER BY sum_errors DESC, sum_warnings DESC;

CREATE VIEW statements_with_errors_or_warnings AS
SELECT sys.format_statement(x.query) AS query, db, exec_count, errors, error_pct, warnings, warning_pct,
    first_seen, last_seen, digest
FROM sys.`x$statements_with_errors_or_warnings` AS x
ORDER BY x.errors DESC, x.warnings DESC;

CREATE VIEW `x$statements_with_sorting` AS
SELECT digest_text AS query, schema_name AS db, count_star AS exec_count, sum_timer_wait AS total_latency,
    sum_sort_merge_passes AS sort_merge_passes, ROUND(sum_sort_merge_passes / count_star) AS avg_sort_merges,
    sum_sort_scan AS sorts_using_scans, sum_sort_range AS sort_using_range,
    sum_sort_rows AS rows_sorted, ROUND(sum_sort_rows / count_star) AS avg_rows_sorted,
    first_seen AS first_seen, last_seen AS last_seen, digest AS digest
FROM performance_schema.events_statements_summary_by_digest
WHERE sum_sort_rows > 0
ORDER BY sum_timer_wait DESC;

CREATE VIEW statements_with_sorting AS
SELECT sys.format_statement(x.query) AS query, db, exec_count, FORMAT_PICO_TIME(x.total_latency) AS total_latency,
    sort_merge_passes, avg_sort_merges, sorts_using_scans, sort_using_range, rows_sorted, avg_rows_sorted,
    first_seen, last_seen, digest
FROM sys.`x$statements_with_sorting` AS x
ORDER BY x.total_latency DESC;

CREATE VIEW `x$statements_with_temp_tables` AS
SELECT digest_text AS query, schema_name AS db, count_star AS exec_count, sum_timer_wait AS total_latency,
    sum_created_tmp_tables AS memory_tmp_tables, sum_created_tmp_disk_tables AS disk_tmp_tables,
    ROUND(sum_created_tmp_tables / count_star) AS avg_tmp_tables_per_query,
    ROUND(100 * sum_created_tmp_disk_tables / sum_created_tmp_tables) AS tmp_tables_to_disk_pct,
    first_seen AS first_seen, last_seen AS last_seen, digest AS digest
FROM performance_schema.events_statements_summary_by_digest
WHERE sum_created_tmp_tables > 0
ORDER BY sum_created_tmp_disk_tables DESC, sum_created_tmp_tables DESC;

CREATE VIEW statements_with_temp_tables AS
SELECT sys.format_statement(x.query) AS query, db, exec_count, FORMAT_PICO_TIME(x.total_latency) AS total_latency,
    memory_tmp_tables, disk_tmp_tables, avg_tmp_tables_per_query, tmp_tables_to_disk_pct, first_seen, last_seen, digest
FROM sys.`x$statements_with_temp_tables` AS x
ORDER BY x.disk_tmp_tables DESC, x.memory_tmp_tables DESC;

-- These are the slowest 5% of the digests, by their average time in whole microseconds.
CREATE VIEW `x$statements_with_runtimes_in_95th_percentile` AS
SELECT query, db, full_scan, exec_count, err_count, warn_count, total_latency, max_latency, avg_latency,
    rows_sent, rows_sent_avg, rows_examined, rows_examined_avg, first_seen, last_seen, digest
FROM (SELECT *, CUME_DIST() OVER (ORDER BY ROUND(avg_latency / 1000000)) AS share FROM sys.`x$statement_analysis`) AS x
WHERE share > 0.95
ORDER BY avg_latency DESC;

CREATE VIEW statements_with_runtimes_in_95th_percentile AS
SELECT sys.format_statement(x.query) AS query, db, full_scan, exec_count, err_count, warn_count,
    FORMAT_PICO_TIME(x.total_latency) AS total_latency, FORMAT_PICO_TIME(x.max_latency) AS max_latency,
    FORMAT_PICO_TIME(x.avg_latency) AS avg_latency, rows_sent, rows_sent_avg, rows_examined, rows_examined_avg,
    first_seen, last_seen, digest
FROM sys.`x$statements_with_runtimes_in_95th_percentile` AS x
ORDER BY x.avg_latency DESC;
