/* csv.c: turns the records of a CSV file (RFC 4180) or of SELECT .. INTO OUTFILE into rows.
 *
 * The rows go to the server in INSERT statements. LOAD DATA LOCAL would imply IGNORE, and so skip
 * duplicates and adjust invalid values.
 *
 *   (IMPORT-CSV-1) From the first row that needs a generated AUTO_INCREMENT value on, the steps run
 *       one at a time, so that the values follow the order of the lines.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/limits.h"
#include "base/text.h"
#include "tool/import/load.h"

enum { NO_QUOTE = -2 };

struct csv_column {
    const char *name;
    enum { FIELD_TEXT, FIELD_BYTES, FIELD_BITS, FIELD_ROUNDED, FIELD_GENERATED } kind;
    long fraction_digits; /* The server rounds a FIELD_ROUNDED to these without a warning. */
    bool is_visible, is_counter;
};

struct csv {
    struct file_load *load;
    const char *separator, *null_marker;
    int quote;
    bool has_escapes;
    bool is_special[UINT8_MAX + 1];     /* The bytes that may end a field or begin an escape. */
    struct csv_column *known, *columns; /* Those of the table, and those of the file. */
    uint32_t known_count, column_count;
    struct buffer field, head, row;
    bool is_null, is_last; /* These describe the field. */
    bool has_counter;      /* The table has an AUTO_INCREMENT column. */
};

/* ---- fields ---- */

static bool field_skip_end(struct csv *csv) {
    struct infile *input = &csv->load->input;
    csv->is_last = !infile_skip(input, csv->separator);
    if (csv->has_escapes && infile_peek(input, 0) == INFILE_END)
        infile_fail(input, "the file is truncated: its last row lacks the newline");
    /* INTO OUTFILE does not escape a carriage return, so there it is part of the value. */
    return !csv->is_last || infile_skip(input, "\n") ||
           (!csv->has_escapes && infile_skip(input, "\r\n")) || infile_peek(input, 0) == INFILE_END;
}

static int byte_unescape(int byte) {
    switch (byte) {
    case '0': return '\0';
    case 'b': return '\b';
    case 'n': return '\n';
    case 'r': return '\r';
    case 't': return '\t';
    case 'Z': return 0x1a;
    }
    return byte;
}

/* Takes the buffered bytes up to the next one that may have a meaning. */
static void field_take_plain(struct csv *csv) {
    struct infile *input = &csv->load->input;
    const uint8_t *at = input->at;
    while (at < input->end && !csv->is_special[*at]) at++;
    buffer_append(&csv->field, slice_of(input->at, (size_t)(at - input->at)));
    input->at = at;
}

static bool field_read(struct csv *csv) {
    struct infile *input = &csv->load->input;
    const bool is_quoted = infile_peek(input, 0) == csv->quote;
    const struct slice marker = slice_of_text(csv->null_marker);
    const bool begins_as_null = slice_equal(infile_ahead(input, marker.size), marker);
    size_t escape_count = 0;
    csv->field.size = 0;
    if (is_quoted) infile_take(input);
    while (is_quoted || !field_skip_end(csv)) {
        int byte = infile_take(input);
        if (is_quoted && byte == csv->quote) {
            if (field_skip_end(csv)) break;
            if (infile_take(input) != csv->quote)
                return infile_fail(input, "text follows the closing quote of a field");
        } else if (byte == '\\' && csv->has_escapes) {
            byte = byte_unescape(infile_take(input));
            escape_count++;
        } else if (byte == '\r' && !is_quoted && !csv->has_escapes) {
            return infile_fail(input,
                               "a carriage return is neither quoted nor followed by a newline");
        }
        if (byte == INFILE_END) return infile_fail(input, "the file ends inside a field");
        if (csv->row.size + csv->field.size >= PACKET_BYTES_MAX)
            return infile_fail(input,
                               "the row is longer than 1 GiB, or a closing quote is missing");
        buffer_append_byte(&csv->field, (uint8_t)byte);
        field_take_plain(csv);
    }
    csv->is_null = !is_quoted && begins_as_null && csv->field.size + escape_count == marker.size;
    return input->error == NULL;
}

/* Returns the decimal place of the last digit other than 0 of a number or of a time's seconds. */
static int64_t fraction_digits_of(struct slice text) {
    int64_t place = 0, exponent = 0;
    size_t end = 0, point_count = 0, point = 0;
    for (; end < text.size && (text.data[end] | 0x20) != 'e'; end++) {
        if (text.data[end] != '.') continue;
        point = end;
        point_count++;
    }
    if (point_count == 2) return 0; /* A date such as 2024.01.31. */
    if (point_count == 0) point = end;
    for (size_t i = 0; i < end && (i <= point || ascii_is_digit(text.data[i])); i++)
        if (text.data[i] >= '1' && text.data[i] <= '9')
            place = (int64_t)i - (int64_t)point + (i < point);
    if (end < text.size && text_parse_i64(slice_part(text, end + 1, 8), &exponent) != STATUS_OK)
        return 0;
    return place - exponent;
}

static bool field_check_rounding(struct csv *csv, const struct csv_column *column) {
    struct file_load *load = csv->load;
    if (column->kind != FIELD_ROUNDED ||
        fraction_digits_of(buffer_slice(&csv->field)) <= column->fraction_digits)
        return true;
    if (!load->options.allows_warnings)
        return infile_fail(
            &load->input,
            arena_printf(
                load->arena,
                "the value for column '%s' would be rounded. --allow-warnings accepts that.",
                column->name));
    printf("  warning: %s:%" PRIu64 ": the value for column '%s' is rounded\n", load->input.name,
           load->line, column->name);
    return true;
}

static bool field_put(struct csv *csv, const struct csv_column *column) {
    const struct slice field = buffer_slice(&csv->field);
    struct buffer *row = &csv->row;
    uint64_t number;
    if (column->kind == FIELD_GENERATED) {
        buffer_append_text(row, "DEFAULT");
    } else if (csv->is_null) {
        buffer_append_text(row, "NULL");
    } else if (column->kind == FIELD_BITS && !csv->has_escapes &&
               text_parse_u64(field, &number) == STATUS_OK) {
        buffer_append(row, field);
    } else {
        if (column->kind == FIELD_BYTES || column->kind == FIELD_BITS)
            buffer_append_text(row, "_binary");
        else if (csv->load->options.is_latin1)
            buffer_append_text(row, "_latin1");
        buffer_append_byte(row, '\'');
        size_t start = 0;
        for (size_t i = 0; i < field.size; i++) {
            if (field.data[i] != '\'' && field.data[i] != '\\') continue;
            buffer_append(row, slice_part(field, start, i + 1 - start));
            start = i; /* The byte is thus doubled. */
        }
        buffer_append(row, slice_part(field, start, field.size));
        buffer_append_byte(row, '\'');
        return field_check_rounding(csv, column);
    }
    return true;
}

/* A forgotten --header causes no error if all columns take text. */
static void field_note_header(const struct csv *csv) {
    if (csv->load->line == 1 && !csv->load->options.has_header &&
        slice_is_word(buffer_slice(&csv->field), csv->columns[0].name))
        printf("  note: the first row begins with the name of a column. If it is a header, the "
               "command needs --header.\n");
}

static bool record_add(struct csv *csv) {
    struct file_load *load = csv->load;
    uint64_t count = 0;
    bool needs_id = csv->has_counter;
    csv->row.size = 0;
    for (csv->is_last = false; !csv->is_last; count++) {
        if (!field_read(csv)) return false;
        if (count >= csv->column_count) continue;
        if (count == 0) field_note_header(csv);
        buffer_append_byte(&csv->row, count == 0 ? '(' : ',');
        if (!field_put(csv, &csv->columns[count])) return false;
        if (csv->columns[count].is_counter) needs_id = csv->is_null;
    }
    if (count != csv->column_count)
        return infile_fail(&load->input,
                           arena_printf(load->arena,
                                        "the row has %" PRIu64
                                        " fields instead of %u. See --separator and --columns.",
                                        count, csv->column_count));
    buffer_append_byte(&csv->row, ')');
    load->is_serial |= needs_id; /* IMPORT-CSV-1 */
    return load_add_row(load, buffer_slice(&csv->head), buffer_slice(&csv->row));
}

/* ---- columns ---- */

static bool table_read(struct csv *csv, const char *title) {
    enum { NAME, TYPE, EXTRA = 5, FIELD_COUNT };
    struct file_load *load = csv->load;
    struct query_result rows = {.column_count = FIELD_COUNT};
    if (!query_fetch(&load->control, &rows, "SHOW COLUMNS FROM %s", title)) return false;
    csv->known = arena_array(load->arena, struct csv_column, rows.count);
    csv->columns = arena_array(load->arena, struct csv_column, rows.count);
    csv->known_count = rows.count;
    for (uint32_t i = 0; i < rows.count; i++) {
        struct csv_column *column = &csv->known[i];
        const char *type = query_cell(&rows, i, TYPE), *extra = query_cell(&rows, i, EXTRA);
        const struct slice word = slice_of(type, strcspn(type, "( "));
        static const char *const binary[] = {"binary",     "blob",    "geom",  "point",
                                             "linestring", "polygon", "vector"};
        column->name = query_cell(&rows, i, NAME);
        column->is_visible = strstr(extra, "INVISIBLE") == NULL;
        column->is_counter = strstr(extra, "auto_increment") != NULL;
        csv->has_counter |= column->is_counter;
        if (text_mentions(word, "int") || text_mentions(word, "time") ||
            slice_is_word(word, "year"))
            column->kind = FIELD_ROUNDED;
        if (text_mentions(word, "time") && type[word.size] == '(')
            column->fraction_digits = strtol(type + word.size + 1, NULL, 10);
        for (size_t k = 0; k < ARRAY_COUNT(binary); k++)
            if (text_mentions(word, binary[k])) column->kind = FIELD_BYTES;
        if (slice_is_word(word, "bit")) column->kind = FIELD_BITS;
        if (strstr(extra, " GENERATED") != NULL) column->kind = FIELD_GENERATED;
    }
    if (load->resumed.row_count == 0) return true;
    const char *has_rows;
    return query_value(&load->control, &has_rows, "SELECT 1 FROM %s LIMIT 1", title) &&
           (has_rows[0] != '\0' ||
            infile_fail(&load->input,
                        "the table was emptied after an unfinished import. Use --restart."));
}

static bool column_add(struct csv *csv, struct slice name) {
    struct file_load *load = csv->load;
    for (uint32_t i = 0; i < csv->known_count && csv->column_count < csv->known_count; i++) {
        if (!slice_is_word(name, csv->known[i].name)) continue;
        if (csv->column_count > 0) buffer_append_byte(&csv->head, ',');
        sql_put_name(&csv->head, name);
        csv->columns[csv->column_count++] = csv->known[i];
        return true;
    }
    return infile_fail(
        &load->input,
        arena_printf(
            load->arena,
            "the table has no column '%.64s', or it is named twice. See --separator and --columns.",
            arena_text(load->arena, name)));
}

static bool columns_choose(struct csv *csv) {
    const struct load_options *options = &csv->load->options;
    const bool has_header = options->has_header && infile_peek(&csv->load->input, 0) != INFILE_END;
    while (has_header && !csv->is_last)
        if (!field_read(csv) ||
            (options->columns == NULL && !column_add(csv, buffer_slice(&csv->field))))
            return false;
    for (struct slice list = slice_of_text(options->columns != NULL ? options->columns : "");
         list.size > 0;)
        if (!column_add(csv, code_take_element(&list))) return false;
    if (csv->column_count > 0) return true;
    for (uint32_t i = 0; i < csv->known_count; i++)
        if (csv->known[i].is_visible && !column_add(csv, slice_of_text(csv->known[i].name)))
            return false;
    return true;
}

static bool format_choose(struct csv *csv) {
    const struct load_options *options = &csv->load->options;
    const char *quote = options->format == LOAD_CSV ? "\"" : "";
    if (options->quote != NULL) quote = options->quote;
    csv->quote = quote[0] != '\0' ? (uint8_t)quote[0] : NO_QUOTE;
    csv->has_escapes = options->format == LOAD_OUTFILE;
    csv->null_marker = options->null_marker != NULL ? options->null_marker : "\\N";
    csv->separator = options->format == LOAD_CSV ? "," : "\t";
    if (options->separator != NULL)
        csv->separator = strcmp(options->separator, "\\t") == 0 ? "\t" : options->separator;
    const char special[] = {'\n', '\r', '\\', quote[0], csv->separator[0]};
    for (size_t i = 0; i < sizeof special; i++) csv->is_special[(uint8_t)special[i]] = true;
    if (strlen(quote) <= 1 && csv->separator[0] != '\0' && csv->separator[0] != quote[0] &&
        strlen(csv->separator) <= INFILE_AHEAD_BYTES_MAX &&
        strlen(csv->null_marker) <= INFILE_AHEAD_BYTES_MAX)
        return true;
    return infile_fail(&csv->load->input,
                       "--quote takes one byte, --separator 1 to 64 others, and --null up to 64");
}

bool csv_read(struct file_load *load) {
    const struct buffer empty = buffer_of(load->arena);
    struct csv csv = {.load = load, .field = empty, .head = empty, .row = empty};
    struct infile *input = &load->input;
    const char *title = query_full_name(load->arena, load->options.database, load->options.table);
    load->table = slice_of_text(title);
    buffer_printf(&csv.head, "INSERT INTO %s (", title);
    if (!format_choose(&csv) || !table_read(&csv, title) || !columns_choose(&csv)) return false;
    buffer_append_text(&csv.head, ") VALUES");
    buffer_printf(&load->session.assignments, "sql_mode = 'NO_AUTO_VALUE_ON_ZERO%s',",
                  load->options.allows_warnings ? "" : ",STRICT_ALL_TABLES");
    while (infile_peek(input, 0) != INFILE_END) {
        load->line = input->line;
        /* An empty line is a row only if rows have a single field. */
        if (csv.column_count > 1 && (infile_skip(input, "\n") || infile_skip(input, "\r\n")))
            continue;
        if (!record_add(&csv)) return false;
    }
    return input->error == NULL;
}
