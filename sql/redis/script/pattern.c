/* pattern.c: string.find, match, gmatch and gsub, as the Lua 5.1 manual defines them.
 *
 * Lua's own matcher recurses without a limit, and backtracks for exponential time without calling a
 * hook. This one keeps its choice points in a bounded array, and counts its steps (LIBRARY-2). As
 * in Lua 5.1, a pattern ends at its first NUL, and an error in it is found only when it is reached.
 */
#include <ctype.h>

#include "sql/redis/script/script.h"

#define CHOICES_MAX 200

/* The set of bytes that one element of a pattern stands for, such as `x`, `%d` or `[^a-z]`. */
struct element {
    const char *begin, *end;
};

struct capture {
    uint32_t begin, end;
    bool is_position;
};

/* All that backtracking restores. A pattern has no alternatives, so the captures after a choice
 * point are simply set again. */
struct cursor {
    const char *pattern;
    uint32_t at; /* The offset in the subject. */
    uint32_t capture_count;
    uint32_t open_captures; /* One bit for each. */
};
static_assert(LUA_MAXCAPTURES <= 32, "the open captures fit in a word");

/* A repetition that can take another number of bytes. */
struct choice {
    struct cursor after;
    const char *lazy; /* The element of a `-`, which takes more. NULL if it gives bytes back. */
    uint32_t at_min;
};

struct matcher {
    lua_State *lua;
    struct script_run *run;
    struct slice subject;
    const char *pattern;
    uint32_t begin; /* The offset at which the last attempt has begun. */
    struct cursor now;
    struct capture captures[LUA_MAXCAPTURES];
    uint32_t choice_count;
    struct choice choices[CHOICES_MAX];
};

/* ---- elements ---- */

static struct element parse_element(lua_State *lua, const char *begin) {
    const char *at = begin + 1;
    if (*begin == '%' && *at++ == '\0') luaL_error(lua, "malformed pattern (ends with '%%')");
    if (*begin != '[') return (struct element){begin, at};
    at += *at == '^';
    for (const char *first = at; at == first || *at != ']'; at += *at == '%' && at[1] ? 2 : 1)
        if (*at == '\0') luaL_error(lua, "malformed pattern (missing ']')");
    return (struct element){begin, at + 1};
}

/* Returns whether `%letter` stands for the byte. An upper-case letter is the complement. */
static bool escape_has(uint8_t letter, uint8_t byte) {
    const bool is_lower = islower(letter);
    switch (tolower(letter)) {
    case 'a': return (isalpha(byte) != 0) == is_lower;
    case 'c': return (iscntrl(byte) != 0) == is_lower;
    case 'd': return (isdigit(byte) != 0) == is_lower;
    case 'l': return (islower(byte) != 0) == is_lower;
    case 'p': return (ispunct(byte) != 0) == is_lower;
    case 's': return (isspace(byte) != 0) == is_lower;
    case 'u': return (isupper(byte) != 0) == is_lower;
    case 'w': return (isalnum(byte) != 0) == is_lower;
    case 'x': return (isxdigit(byte) != 0) == is_lower;
    case 'z': return (byte == 0) == is_lower;
    }
    return letter == byte;
}

static bool element_has(struct element element, uint8_t byte) {
    const uint8_t *at = (const uint8_t *)element.begin, *last = (const uint8_t *)element.end - 1;
    if (*at == '%') return escape_has(at[1], byte);
    if (*at != '[') return *at == '.' || *at == byte;
    const bool is_negated = *++at == '^';
    bool is_member = false;
    for (at += is_negated; at < last && !is_member;) {
        const bool is_escape = *at == '%', is_range = !is_escape && at[1] == '-' && at + 2 < last;
        is_member = is_escape  ? escape_has(at[1], byte)
                    : is_range ? at[0] <= byte && byte <= at[2]
                               : *at == byte;
        at += is_escape ? 2 : is_range ? 3 : 1;
    }
    return is_member != is_negated;
}

/* Advances the cursor if the element has the next byte of the subject. */
static bool take_byte(struct matcher *matcher, struct element element) {
    const uint32_t at = matcher->now.at;
    script_step(matcher->run);
    if (at == matcher->subject.size || !element_has(element, matcher->subject.data[at]))
        return false;
    matcher->now.at++;
    return true;
}

/* ---- items: each consumes its part of the pattern, and returns whether it has matched ---- */

static bool match_repetition(struct matcher *matcher) {
    struct cursor *now = &matcher->now;
    const struct element element = parse_element(matcher->lua, now->pattern);
    const char kind = *element.end;
    const bool repeats = kind == '?' || kind == '*' || kind == '+' || kind == '-';
    now->pattern = element.end + repeats;
    if ((!repeats || kind == '+') && !take_byte(matcher, element)) return false;
    const uint32_t at_min = now->at;
    if (kind == '?') take_byte(matcher, element);
    while ((kind == '*' || kind == '+') && take_byte(matcher, element)) continue;
    if (kind != '-' && now->at == at_min) return true;
    if (matcher->choice_count == CHOICES_MAX) luaL_error(matcher->lua, "pattern too complex");
    matcher->choices[matcher->choice_count++] =
        (struct choice){*now, kind == '-' ? element.begin : NULL, at_min};
    return true;
}

static bool open_capture(struct matcher *matcher) {
    struct cursor *now = &matcher->now;
    const bool is_position = now->pattern[1] == ')';
    if (now->capture_count == LUA_MAXCAPTURES) luaL_error(matcher->lua, "too many captures");
    if (!is_position) now->open_captures |= 1u << now->capture_count;
    matcher->captures[now->capture_count++] = (struct capture){now->at, now->at, is_position};
    now->pattern += 1 + is_position;
    return true;
}

static bool close_capture(struct matcher *matcher) {
    struct cursor *now = &matcher->now;
    if (now->open_captures == 0) return luaL_error(matcher->lua, "invalid pattern capture");
    const int innermost = 31 - __builtin_clz(now->open_captures);
    matcher->captures[innermost].end = now->at;
    now->open_captures &= ~(1u << innermost);
    now->pattern++;
    return true;
}

static struct slice captured_text(const struct matcher *matcher, const struct capture *capture) {
    return slice_part(matcher->subject, capture->begin, capture->end - capture->begin);
}

/* %1 to %9 */
static bool match_back_reference(struct matcher *matcher) {
    struct cursor *now = &matcher->now;
    const uint32_t index = (uint32_t)(now->pattern[1] - '1');
    if (index >= now->capture_count || (now->open_captures >> index & 1) != 0)
        return luaL_error(matcher->lua, "invalid capture index");
    const struct slice text = captured_text(matcher, &matcher->captures[index]);
    if (matcher->captures[index].is_position ||
        !slice_equal(slice_part(matcher->subject, now->at, text.size), text))
        return false;
    now->at += (uint32_t)text.size;
    now->pattern += 2;
    return true;
}

/* %bxy */
static bool match_balanced(struct matcher *matcher) {
    struct cursor *now = &matcher->now;
    const uint8_t *pair = (const uint8_t *)now->pattern + 2, *bytes = matcher->subject.data;
    if (pair[0] == '\0' || pair[1] == '\0') luaL_error(matcher->lua, "unbalanced pattern");
    if (now->at == matcher->subject.size || bytes[now->at++] != pair[0]) return false;
    uint32_t depth = 1;
    for (; depth > 0 && now->at < matcher->subject.size; now->at++)
        depth = bytes[now->at] == pair[1] ? depth - 1 : depth + (bytes[now->at] == pair[0]);
    now->pattern += 4;
    return depth == 0;
}

/* %f[set]. A NUL is imagined before and after the subject, and Lua stores the second one. */
static bool match_frontier(struct matcher *matcher) {
    struct cursor *now = &matcher->now;
    const uint8_t *next = matcher->subject.data + now->at;
    if (now->pattern[2] != '[') luaL_error(matcher->lua, "missing '[' after '%%f' in pattern");
    const struct element set = parse_element(matcher->lua, now->pattern + 2);
    now->pattern = set.end;
    return !element_has(set, now->at == 0 ? 0 : next[-1]) && element_has(set, *next);
}

static bool match_item(struct matcher *matcher) {
    const char first = matcher->now.pattern[0], second = matcher->now.pattern[1];
    if (first == '(') return open_capture(matcher);
    if (first == ')') return close_capture(matcher);
    if (first == '%' && second == 'b') return match_balanced(matcher);
    if (first == '%' && second == 'f') return match_frontier(matcher);
    if (first == '%' && isdigit((uint8_t)second)) return match_back_reference(matcher);
    if (first != '$' || second != '\0') return match_repetition(matcher);
    matcher->now.pattern++;
    return matcher->now.at == matcher->subject.size;
}

/* ---- searching ---- */

/* Takes the next alternative of the latest choice that has one. */
static bool backtrack(struct matcher *matcher) {
    for (; matcher->choice_count > 0; matcher->choice_count--) {
        struct choice *choice = &matcher->choices[matcher->choice_count - 1];
        matcher->now = choice->after;
        if (choice->lazy == NULL && matcher->now.at == choice->at_min) continue;
        if (choice->lazy == NULL)
            matcher->now.at--;
        else if (!take_byte(matcher, (struct element){choice->lazy, choice->after.pattern - 1}))
            continue;
        choice->after.at = matcher->now.at;
        return true;
    }
    return false;
}

/* Returns whether the pattern matches at this offset. The match then ends at matcher->now.at. */
static bool match_at(struct matcher *matcher, uint32_t begin) {
    matcher->begin = begin;
    matcher->now = (struct cursor){.pattern = matcher->pattern, .at = begin};
    matcher->choice_count = 0;
    for (;;) {
        script_step(matcher->run);
        if (*matcher->now.pattern == '\0') return true;
        if (!match_item(matcher) && !backtrack(matcher)) return false;
    }
}

static bool search(struct matcher *matcher, uint32_t first, uint32_t last) {
    for (uint32_t at = first; at <= last; at++)
        if (match_at(matcher, at)) return true;
    return false;
}

/* The subject and the pattern are at these indexes of the stack. */
static void matcher_open(struct matcher *matcher, lua_State *lua, int subject, int pattern) {
    matcher->lua = lua;
    matcher->run = script_run_of(lua);
    matcher->subject = script_check_string(lua, subject);
    matcher->pattern = luaL_checkstring(lua, pattern);
}

static bool take_anchor(struct matcher *matcher) {
    const bool is_anchored = *matcher->pattern == '^';
    matcher->pattern += is_anchored;
    return is_anchored;
}

/* ---- results ---- */

static void push_match(const struct matcher *matcher) {
    script_push_string(matcher->lua, slice_part(matcher->subject, matcher->begin,
                                                matcher->now.at - matcher->begin));
}

/* A pattern without captures has the whole match as its first one. */
static void push_capture(const struct matcher *matcher, uint32_t index) {
    if (index == 0 && matcher->now.capture_count == 0)
        push_match(matcher);
    else if (index >= matcher->now.capture_count)
        luaL_error(matcher->lua, "invalid capture index");
    else if ((matcher->now.open_captures >> index & 1) != 0)
        luaL_error(matcher->lua, "unfinished capture");
    else if (matcher->captures[index].is_position)
        lua_pushinteger(matcher->lua, matcher->captures[index].begin + 1);
    else
        script_push_string(matcher->lua, captured_text(matcher, &matcher->captures[index]));
}

static int push_captures(const struct matcher *matcher, uint32_t count_min) {
    const uint32_t count = MAX(matcher->now.capture_count, count_min);
    luaL_checkstack(matcher->lua, (int)count, "too many captures");
    for (uint32_t i = 0; i < count; i++) push_capture(matcher, i);
    return (int)count;
}

/* ---- the functions ---- */

/* Returns the offset for the third argument, which counts from 1, or from the end if negative. */
static uint32_t first_offset(const struct matcher *matcher) {
    const lua_Integer size = (lua_Integer)matcher->subject.size;
    const lua_Integer place = luaL_optinteger(matcher->lua, 3, 1);
    return (uint32_t)(place < 0 ? MAX(size + place, (lua_Integer)0)
                                : MIN(MAX(place - 1, (lua_Integer)0), size));
}

static bool search_once(struct matcher *matcher) {
    const uint32_t first = first_offset(matcher);
    return search(matcher, first, take_anchor(matcher) ? first : (uint32_t)matcher->subject.size);
}

static bool search_plain(struct matcher *matcher, struct slice text) {
    const struct slice rest = slice_part(matcher->subject, first_offset(matcher), SIZE_MAX);
    const uint8_t *found = memmem(rest.data, rest.size, text.data, text.size);
    if (found == NULL) return false;
    matcher->begin = (uint32_t)(found - matcher->subject.data);
    matcher->now = (struct cursor){.at = matcher->begin + (uint32_t)text.size};
    return true;
}

int script_find(lua_State *lua) {
    struct matcher matcher;
    matcher_open(&matcher, lua, 1, 2);
    const bool is_plain = lua_toboolean(lua, 4) || strpbrk(matcher.pattern, "$%(*+-.?[^") == NULL;
    if (is_plain ? !search_plain(&matcher, script_check_string(lua, 2)) : !search_once(&matcher)) {
        lua_pushnil(lua);
        return 1;
    }
    lua_pushinteger(lua, matcher.begin + 1);
    lua_pushinteger(lua, matcher.now.at);
    return 2 + push_captures(&matcher, 0);
}

int script_match(lua_State *lua) {
    struct matcher matcher;
    matcher_open(&matcher, lua, 1, 2);
    if (search_once(&matcher)) return push_captures(&matcher, 1);
    lua_pushnil(lua);
    return 1;
}

/* The upvalues are the subject, the pattern and the offset at which the search goes on. */
static int next_match(lua_State *lua) {
    struct matcher matcher;
    matcher_open(&matcher, lua, lua_upvalueindex(1), lua_upvalueindex(2));
    const uint32_t first = (uint32_t)lua_tointeger(lua, lua_upvalueindex(3));
    if (!search(&matcher, first, (uint32_t)matcher.subject.size)) return 0;
    lua_pushinteger(lua, MAX(matcher.now.at, matcher.begin + 1));
    lua_replace(lua, lua_upvalueindex(3));
    return push_captures(&matcher, 1);
}

int script_gmatch(lua_State *lua) {
    script_check_string(lua, 1);
    script_check_string(lua, 2);
    lua_settop(lua, 2);
    lua_pushinteger(lua, 0);
    lua_pushcclosure(lua, next_match, 3);
    return 1;
}

/* A `%` at the end of the template takes the NUL that Lua stores after it, as in Lua 5.1. */
static void add_template(const struct matcher *matcher, luaL_Buffer *result) {
    const struct slice template = script_check_string(matcher->lua, 3);
    for (size_t i = 0; i < template.size; i++) {
        const bool is_escaped = template.data[i] == '%';
        const uint8_t byte = template.data[i += is_escaped];
        if (!is_escaped || !isdigit(byte)) {
            luaL_addchar(result, byte);
            continue;
        }
        if (byte == '0')
            push_match(matcher);
        else
            push_capture(matcher, byte - (uint32_t)'1');
        luaL_addvalue(result);
    }
}

static void add_replacement(const struct matcher *matcher, luaL_Buffer *result) {
    lua_State *lua = matcher->lua;
    if (lua_isfunction(lua, 3)) {
        lua_pushvalue(lua, 3);
        lua_call(lua, push_captures(matcher, 1), 1);
    } else if (lua_istable(lua, 3)) {
        push_capture(matcher, 0);
        lua_gettable(lua, 3);
    } else {
        add_template(matcher, result);
        return;
    }
    if (!lua_toboolean(lua, -1)) {
        lua_pop(lua, 1);
        push_match(matcher);
    }
    if (!lua_isstring(lua, -1))
        luaL_error(lua, "invalid replacement value (a %s)", luaL_typename(lua, -1));
    luaL_addvalue(result);
}

int script_gsub(lua_State *lua) {
    struct matcher matcher;
    luaL_Buffer result;
    matcher_open(&matcher, lua, 1, 2);
    luaL_argcheck(lua, lua_isstring(lua, 3) || lua_isfunction(lua, 3) || lua_istable(lua, 3), 3,
                  "string/function/table expected");
    const char *subject = (const char *)matcher.subject.data;
    const uint32_t size = (uint32_t)matcher.subject.size;
    const uint32_t last = take_anchor(&matcher) ? 0 : size;
    const lua_Integer count_max = luaL_optinteger(lua, 4, size + 1);
    lua_Integer count = 0;
    uint32_t copied = 0;
    luaL_buffinit(lua, &result);
    for (uint32_t at = 0; count < count_max && search(&matcher, at, last); count++) {
        luaL_addlstring(&result, subject + copied, matcher.begin - copied);
        add_replacement(&matcher, &result);
        copied = matcher.now.at;
        at = MAX(copied, matcher.begin + 1);
    }
    luaL_addlstring(&result, subject + copied, size - copied);
    luaL_pushresult(&result);
    lua_pushinteger(lua, count);
    return 2;
}
