/* placeholder_signature.c: the types that the built-in functions give to placeholders.
 *
 * A signature has one letter for each argument (enum signature_letter). The letters after a '|'
 * repeat for all further arguments. Any other argument, and every argument of a function that is
 * not listed, is a string. The types are those that MySQL 8.4 reports in its reply to PREPARE.
 */
#include "sql/bind/private.h"

static const struct {
    const char *signature, *names;
} signatures[] = {
    /* Functions whose arguments have a common type */
    {"|x", "ANY_VALUE COALESCE GREATEST IFNULL LEAST NULLIF"},
    {"i|x", "IF"},
    {"|z", "ABS CEIL CEILING FLOOR MOD"},
    {"|c", "FIELD STRCMP TIMEDIFF"},
    {"crc", "LAG LEAD"},
    /* Numbers */
    {"|f", "ACOS ASIN ATAN ATAN2 AVG COS COT DEGREES EXP FORMAT_BYTES FORMAT_PICO_TIME LN LOG "
           "LOG10 LOG2 POINT POW POWER RADIANS RAND SIGN SIN SLEEP SQRT SUM TAN"},
    {"|i", "CHAR FROM_DAYS INET_NTOA INTERVAL LAST_INSERT_ID MAKEDATE PERIOD_ADD "
           "PERIOD_DIFF PS_THREAD_ID RANDOM_BYTES SPACE"},
    {"n", "FROM_UNIXTIME SEC_TO_TIME STD STDDEV STDDEV_POP STDDEV_SAMP VARIANCE VAR_POP VAR_SAMP"},
    {"ni", "FORMAT ROUND TRUNCATE"},
    {"kii", "BIN CONV OCT"},
    {"r", "NTILE"},
    {"sr", "NTH_VALUE"},
    /* Strings */
    {"i", "BENCHMARK ELT MAKE_SET"},
    {"isssi", "EXPORT_SET"},
    {"si", "BIN_TO_UUID GET_LOCK REPEAT SHA2 UUID_TO_BIN"},
    {"sii", "MASTER_POS_WAIT SOURCE_POS_WAIT"},
    {"|b", "BIT_AND BIT_COUNT BIT_OR BIT_XOR CHARACTER_LENGTH CHAR_LENGTH INET6_NTOA "
           "IS_IPV4_COMPAT IS_IPV4_MAPPED ORD REVERSE"},
    {"bib", "LEFT LPAD RIGHT RPAD"},
    {"biib", "INSERT MID SUBSTR SUBSTRING"},
    {"ssi", "LOCATE SUBSTRING_INDEX"},
    {"ssii", "REGEXP_SUBSTR"},
    {"ssiii", "REGEXP_INSTR"},
    {"sssii", "REGEXP_REPLACE"},
    {"sf", "WAIT_FOR_EXECUTED_GTID_SET"},
    /* Dates and times */
    {"m", "CONVERT_TZ DATE_FORMAT DAY DAYNAME DAYOFMONTH DAYOFWEEK DAYOFYEAR LAST_DAY MONTH "
          "MONTHNAME QUARTER TO_DAYS TO_SECONDS WEEKDAY WEEKOFYEAR YEAR"},
    {"h", "HOUR MICROSECOND MINUTE SECOND TIME TIME_FORMAT UNIX_TIMESTAMP"},
    {"mm", "DATEDIFF"},
    {"mi", "WEEK YEARWEEK"},
    {"mt", "TIMESTAMP"},
    {"di", "ADDDATE DATE SUBDATE"},
    {"|t", "ADDTIME SUBTIME TIME_TO_SEC"},
    {"iin", "MAKETIME"},
    /* JSON */
    {"jb", "JSON_CONTAINS"},
    {"j", "JSON_CONTAINS_PATH JSON_DEPTH JSON_EXTRACT JSON_KEYS JSON_LENGTH "
          "JSON_PRETTY JSON_REMOVE JSON_SEARCH JSON_STORAGE_FREE JSON_STORAGE_SIZE JSON_TYPE "
          "JSON_VALID"},
    {"|b", "JSON_ARRAY"},
    {"|sb", "JSON_OBJECT"},
    {"|j", "JSON_MERGE JSON_MERGE_PATCH JSON_MERGE_PRESERVE"},
    {"j|sj", "JSON_ARRAY_APPEND JSON_ARRAY_INSERT JSON_INSERT JSON_REPLACE JSON_SET"},
    /* Vectors, which MySQL 8.4 lacks */
    {"|b", "DISTANCE FROM_VECTOR VECTOR_DIM VECTOR_DISTANCE VECTOR_TO_STRING"},
    /* Spatial values. bind_signature_of has the rule for the remaining ST_ and MBR functions. */
    {"|g", "GEOMCOLLECTION GEOMETRYCOLLECTION LINESTRING MULTILINESTRING MULTIPOINT MULTIPOLYGON "
           "POLYGON"},
    {"g", "ST_ASBINARY ST_ASTEXT ST_ASWKB ST_ASWKT"},
    {"gf", "ST_LATITUDE ST_LONGITUDE ST_X ST_Y ST_BUFFER ST_SIMPLIFY ST_POINTATDISTANCE "
           "ST_LINEINTERPOLATEPOINT ST_LINEINTERPOLATEPOINTS"},
    {"sf", "ST_BUFFER_STRATEGY"},
    {"gg", "ST_FRECHETDISTANCE ST_HAUSDORFFDISTANCE"},
    {"", "ST_GEOHASH"},
    {"g|i", "ST_ASGEOJSON ST_GEOMETRYN ST_INTERIORRINGN ST_POINTN ST_SRID ST_TRANSFORM"},
    {"ggf", "ST_DISTANCE_SPHERE"},
    {"jii", "ST_GEOMFROMGEOJSON"},
};

static bool has_word(const char *words, const char *word) {
    const size_t size = strlen(word);
    for (const char *at = words; (at = strstr(at, word)) != NULL; at += size)
        if ((at == words || at[-1] == ' ') && (at[size] == ' ' || at[size] == '\0')) return true;
    return false;
}

const char *bind_signature_of(const struct function *function) {
    const char *name = function->name;
    for (size_t i = 0; i < ARRAY_COUNT(signatures); i++)
        if (has_word(signatures[i].names, name)) return signatures[i].signature;
    if (strncmp(name, "ST_", 3) != 0 && strncmp(name, "MBR", 3) != 0) return "";
    return strstr(name, "FROM") != NULL ? "si" : "|g";
}

enum signature_letter bind_signature_letter(const char *signature, uint32_t argument) {
    const size_t head = strcspn(signature, "|");
    if (argument < head) return (enum signature_letter)signature[argument];
    if (signature[head] == '\0') return SIGNATURE_STRING;
    const char *tail = signature + head + 1;
    return (enum signature_letter)tail[(argument - head) % strlen(tail)];
}
