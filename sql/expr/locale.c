/* locale.c: lookup in the locale tables of locale.def, where each list of names is one string. */
#include "sql/expr/locale.h"

struct locale {
    const char *name;
    const char *const *names; /* indexed by enum locale_names; '|' separates the names */
    enum number_style style;
};

#define NAMES(language, ...) static const char *const names_##language[] = {__VA_ARGS__};
#define LOCALE(name, language, style)
#include "sql/expr/locale.def"
#undef NAMES
#undef LOCALE

static const struct locale locales[] = {
#define NAMES(language, ...)
#define LOCALE(name, language, style) {#name, names_##language, style},
#include "sql/expr/locale.def"
#undef NAMES
#undef LOCALE
};

const struct locale *locale_find(struct slice name) {
    for (size_t i = 0; i < ARRAY_COUNT(locales); i++) {
        if (slice_equal_nocase(slice_of_text(locales[i].name), name)) return &locales[i];
    }
    return NULL;
}

uint16_t locale_number(const struct locale *locale) {
    return locale == NULL ? 0 : (uint16_t)(locale - locales);
}

const struct locale *locale_of_number(uint32_t number) {
    return number < ARRAY_COUNT(locales) ? &locales[number] : NULL;
}

const char *locale_title(const struct locale *locale) { return locale->name; }

struct slice locale_name(const struct locale *locale, enum locale_names names, uint32_t index) {
    const char *text = (locale != NULL ? locale->names : names_en)[names];
    for (; index > 0; index--) text = strchr(text, '|') + 1;
    return slice_of(text, strcspn(text, "|"));
}

enum number_style locale_number_style(const struct locale *locale) {
    return locale != NULL ? locale->style : NUMBERS_COMMA_POINT;
}
