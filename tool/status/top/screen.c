/* screen.c: lays a snapshot out as lines of text.
 *
 *   (SCREEN-1) Statements and names come from other users. Their control characters are replaced,
 *       so that they cannot send escape sequences to the administrator's terminal.
 */
#include <time.h>

#include "base/utf8.h"
#include "tool/status/top/top.h"

#define BOLD       "\033[1m"
#define INVERSE    "\033[7m"
#define PLAIN      "\033[0m"
#define HOME       "\033[H"
#define ERASE_LINE "\033[2K"
#define KEYS_LINE  "q quits. Sort by t(ime), c(alls), p(99), r(ows), l(ocks) or e(rrors)."

/* Each table has an empty line, a title and headings. The screen also has two lines at its top, and
 * the keys at its bottom. */
enum { TABLE_LINE_COUNT = 3, FRAME_LINE_COUNT = 3, CELL_CHARS_MAX = 48 };

struct screen {
    struct buffer text;
    struct top_size size;
    uint32_t line_count;
};

/* Appends at most `chars_max` characters, with each run of white space as one space (SCREEN-1).
 * Returns their number. */
static uint32_t clean_append(struct buffer *out, const char *text, uint32_t chars_max) {
    const uint8_t *at = (const uint8_t *)text, *end = at + strlen(text);
    uint32_t count = 0;
    for (bool follows_space = true; at < end && count < chars_max;) {
        uint32_t code = 0;
        const size_t size = utf8_decode(at, end, &code);
        const bool is_space = size == 1 && strchr(" \t\r\n", (int)code) != NULL;
        if (size == 0 || (!is_space && code < ' ') || (code >= 0x7f && code < 0xa0))
            buffer_append_byte(out, '?');
        else if (!is_space || !follows_space)
            buffer_append(out, is_space ? SLICE_LITERAL(" ") : slice_of(at, size));
        count += !is_space || !follows_space;
        follows_space = is_space;
        at += MAX(size, (size_t)1);
    }
    return count;
}

/* Adds a line of clean text. With wide characters it may be too long, and is then cut off. */
static void screen_add(struct screen *screen, const char *style, struct slice line) {
    if (screen->size.height == 0) {
        buffer_append(&screen->text, line);
        buffer_append_byte(&screen->text, '\n');
        return;
    }
    if (screen->line_count == screen->size.height) return;
    size_t size = 0;
    for (uint32_t count = 0; size < line.size; size++)
        if ((line.data[size] & 0xc0) != 0x80 && count++ == screen->size.width) break;
    buffer_printf(&screen->text, "%s" ERASE_LINE "%s", screen->line_count++ == 0 ? "" : "\n",
                  style);
    buffer_append(&screen->text, slice_part(line, 0, size));
    buffer_append(&screen->text, SLICE_LITERAL(PLAIN));
}

static void screen_add_text(struct screen *screen, const char *style, const char *text) {
    struct buffer line = buffer_of(screen->text.arena);
    (void)clean_append(&line, text, UINT32_MAX);
    screen_add(screen, style, buffer_slice(&line));
}

static uint32_t cell_width(const char *text, struct arena *arena) {
    struct buffer unused = buffer_of(arena);
    return clean_append(&unused, text, CELL_CHARS_MAX);
}

static void row_draw(struct screen *screen, const struct top_table *table, uint32_t row,
                     const uint32_t *widths) {
    struct arena *arena = screen->text.arena;
    struct buffer line = buffer_of(arena);
    const uint32_t last = table->column_count - 1;
    for (uint32_t k = 0; k < last; k++) {
        const char *cell = table->cells[row][k];
        const int padding = (int)(widths[k] - cell_width(cell, arena));
        buffer_printf(&line, "%*s", table->is_number[k] ? padding : 0, "");
        (void)clean_append(&line, cell, CELL_CHARS_MAX);
        buffer_printf(&line, "%*s  ", table->is_number[k] ? 0 : padding, "");
    }
    (void)clean_append(&line, table->cells[row][last], UINT32_MAX);
    if (row == 0) buffer_printf(&line, "%*s", (int)screen->size.width, "");
    screen_add(screen, row == 0 ? INVERSE : "", buffer_slice(&line));
}

static void table_draw(struct screen *screen, const struct top_table *table, uint32_t rows_max) {
    const uint32_t row_count = MIN(table->row_count, rows_max);
    uint32_t widths[TOP_COLUMNS_MAX] = {0};
    screen_add(screen, "", SLICE_EMPTY);
    screen_add_text(screen, BOLD,
                    table->warning == NULL ? table->title
                                           : arena_printf(screen->text.arena, "%s (warning: %s)",
                                                          table->title, table->warning));
    if (table->problem != NULL || table->row_count == 0) {
        screen_add_text(screen, "", table->problem != NULL ? table->problem : "none");
        return;
    }
    for (uint32_t i = 0; i <= row_count; i++)
        for (uint32_t k = 0; k < table->column_count; k++)
            widths[k] = MAX(widths[k], cell_width(table->cells[i][k], screen->text.arena));
    for (uint32_t i = 0; i <= row_count; i++) row_draw(screen, table, i, widths);
}

/* Deals the free lines out to the tables in turn, so that a short table leaves more to the others.
 */
static void rows_share(const struct top_snapshot *snapshot, uint32_t height,
                       uint32_t counts_out[TOP_TABLE_COUNT]) {
    const uint32_t fixed_count = FRAME_LINE_COUNT + TOP_TABLE_COUNT * TABLE_LINE_COUNT;
    uint32_t free_count = height == 0 ? UINT32_MAX : height - MIN(height, fixed_count);
    for (uint32_t row = 0; row < TOP_ROWS_MAX; row++)
        for (uint32_t i = 0; i < TOP_TABLE_COUNT && free_count > 0; i++) {
            if (row >= snapshot->tables[i].row_count) continue;
            counts_out[i]++;
            free_count--;
        }
}

struct slice top_screen_draw(const struct top_snapshot *snapshot, struct top_size size,
                             struct arena *arena) {
    struct screen screen = {.text = buffer_of(arena), .size = size};
    uint32_t row_counts[TOP_TABLE_COUNT] = {0};
    const time_t now = time(NULL);
    struct tm parts;
    char clock[16];
    strftime(clock, sizeof clock, "%H:%M:%S", localtime_r(&now, &parts));
    if (size.height != 0) buffer_append(&screen.text, SLICE_LITERAL(HOME));
    screen_add_text(&screen, BOLD, arena_printf(arena, "%s %s", clock, snapshot->health));
    screen_add_text(&screen, "", snapshot->load);
    rows_share(snapshot, size.height, row_counts);
    for (size_t i = 0; i < TOP_TABLE_COUNT && snapshot->has_tables; i++)
        table_draw(&screen, &snapshot->tables[i], row_counts[i]);
    while (screen.line_count + 1 < size.height) screen_add(&screen, "", SLICE_EMPTY);
    screen_add_text(&screen, "", size.height == 0 ? "" : KEYS_LINE);
    return buffer_slice(&screen.text);
}
