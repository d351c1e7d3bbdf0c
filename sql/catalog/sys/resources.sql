-- resources.sql: the views of the sys schema about waits, memory and its own version.

CREATE VIEW `x$waits_global_by_latency` AS
SELECT event_name AS events, count_star AS total, sum_timer_wait AS total_latency, avg_timer_wait AS avg_latency,
    max_timer_wait AS max_latency
FROM performance_schema.events_waits_summary_global_by_event_name
WHERE sum_timer_wait > 0
ORDER BY sum_timer_wait DESC;

CREATE VIEW waits_global_by_latency AS
SELECT events, total, FORMAT_PICO_TIME(x.total_latency) AS total_latency, FORMAT_PICO_TIME(x.avg_latency) AS avg_latency,
    FORMAT_PICO_TIME(x.max_latency) AS max_latency
FROM sys.`x$waits_global_by_latency` AS x
ORDER BY x.total_latency DESC;

CREATE VIEW `x$memory_global_by_current_bytes` AS
SELECT event_name AS event_name, current_count_used AS current_count, current_number_of_bytes_used AS current_alloc,
    current_number_of_bytes_used / NULLIF(current_count_used, 0) AS current_avg_alloc,
    high_count_used AS high_count, high_number_of_bytes_used AS high_alloc,
    high_number_of_bytes_used / NULLIF(high_count_used, 0) AS high_avg_alloc
FROM performance_schema.memory_summary_global_by_event_name
WHERE current_number_of_bytes_used > 0
ORDER BY current_number_of_bytes_used DESC;

CREATE VIEW memory_global_by_current_bytes AS
SELECT event_name, current_count, FORMAT_BYTES(x.current_alloc) AS current_alloc,
    FORMAT_BYTES(x.current_avg_alloc) AS current_avg_alloc, high_count, FORMAT_BYTES(x.high_alloc) AS high_alloc,
    FORMAT_BYTES(x.high_avg_alloc) AS high_avg_alloc
FROM sys.`x$memory_global_by_current_bytes` AS x
ORDER BY x.current_alloc DESC;

CREATE VIEW `x$memory_global_total` AS
SELECT SUM(current_number_of_bytes_used) AS total_allocated FROM performance_schema.memory_summary_global_by_event_name;

CREATE VIEW memory_global_total AS
SELECT FORMAT_BYTES(x.total_allocated) AS total_allocated FROM sys.`x$memory_global_total` AS x;

-- The views follow this version of MySQL's sys schema.
CREATE VIEW version AS
SELECT '2.1.2' AS sys_version, VERSION() AS mysql_version;
