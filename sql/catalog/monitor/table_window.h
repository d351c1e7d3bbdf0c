/* table_window.h: lists tables in groups, so that one round of requests serves many of them. */
#ifndef SQL_CATALOG_MONITOR_TABLE_WINDOW_H
#define SQL_CATALOG_MONITOR_TABLE_WINDOW_H

#include "sql/catalog/info_schema.h"

struct cluster;

#define WINDOW_TABLES_MAX 512

/* Consecutive tables of a listing, as info_each_table gives them to its visitor. */
struct table_window {
    struct listed_table {
        const struct table_definition *definition;
        const struct table *base;
    } tables[WINDOW_TABLES_MAX];
    uint32_t count;
    struct arena *arena; /* It is reset after each window. */
    info_on_table *visit;
    bool has_warned; /* The listing has a warning about a silent daemon already. */
};

/* Fetches what the window's tables need, and calls window->visit for each of them. */
typedef enum status table_window_handler(struct info_row *row, struct table_window *window);
/* Divides the listing of info_each_table into windows. The size of each one is bounded by its
 * numbers of tables, indexes and partitions. */
MUST_USE enum status table_window_each(struct info_row *row, table_window_handler *handle,
                                       info_on_table *visit);

/* ---- info_sizes.c ---- */

/* Works like info_each_table, but fetches the sizes that info_put_sizes needs. */
MUST_USE enum status info_each_sized_table(struct info_row *row, info_on_table *visit);
#define ALL_PARTITIONS    UINT32_MAX
#define SIZE_COLUMN_COUNT 6
/* Adds the columns from TABLE_ROWS to DATA_FREE for the visited table, or for one of its
 * partitions. They are NULL if a shard has not answered, or if no sizes were fetched. */
void info_put_sizes(struct info_row *row, uint32_t partition);

/* ---- info_table_io.c ---- */

/* Builds this daemon's reply to SQL_PEER_TABLE_IO. */
void table_io_answer(struct cluster *cluster, struct reader *question, struct buffer *out);

#endif
