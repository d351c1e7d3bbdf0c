/* locale.h: names of months and days, and number formats, for MySQL's locales.
 *
 * Locales have names such as de_AT (MySQL manual, "MySQL Server Locale Support"). All strings are
 * static and in UTF-8. A NULL locale stands for en_US in locale_name and locale_number_style.
 */
#ifndef TESSERA_SQL_EXPR_LOCALE_H
#define TESSERA_SQL_EXPR_LOCALE_H

#include "base/bytes.h"

enum locale_names {
    LOCALE_MONTHS,       /* from January */
    LOCALE_MONTHS_SHORT, /* abbreviated, such as Jan */
    LOCALE_DAYS,         /* from Monday */
    LOCALE_DAYS_SHORT,
};
#define LOCALE_NAME_CHARS_MAX 18

/* A number format, named by its thousands separator and then its decimal separator. */
enum number_style {
    NUMBERS_COMMA_POINT, /* 1,234,567.5 */
    NUMBERS_POINT_COMMA,
    NUMBERS_SPACE_COMMA,
    NUMBERS_QUOTE_COMMA,
    NUMBERS_QUOTE_POINT,
    NUMBERS_PLAIN_COMMA, /* 1234567,5 */
    NUMBERS_PLAIN_POINT,
    NUMBERS_INDIAN, /* 12,34,567.5 */
};

struct locale;

/* Returns the locale with this name, ignoring case, or NULL. */
const struct locale *locale_find(struct slice name);
/* Returns the name of a month or weekday. `index` counts from 0 for January or Monday. */
struct slice locale_name(const struct locale *locale, enum locale_names names, uint32_t index);
/* Returns the locale's name as MySQL spells it, such as "de_AT". */
const char *locale_title(const struct locale *locale);
/* These convert between a locale and its number in MySQL's binlog. An unknown number gives NULL. */
uint16_t locale_number(const struct locale *locale);
const struct locale *locale_of_number(uint32_t number);
enum number_style locale_number_style(const struct locale *locale);

#endif
