/* Date.parse with the rules of V8. The standard leaves most formats to the engine, and unit tests run in Node.js, so QuickJS's
 * own rules would change results silently. A string is read as ISO 8601 as far as possible, and the rest in free form. */

enum { DATE_END = 256, DATE_NUMBER, DATE_SPACE, DATE_WORD, DATE_MONTH, DATE_ZONE, DATE_MERIDIEM, DATE_T };
enum { DATE_UNSET = -1, DATE_DIGITS = 9 };

typedef struct {
    int kind; /* one of the above, or a punctuation character */
    int value, length;
} DateToken;

typedef struct {
    JSString *text;
    int at;
    DateToken next;
    int day[3], days, month; /* the numbers of the date in input order, their count, and a named month */
    int time[4], times, meridiem;
    int sign, hours, minutes; /* the UTC offset; sign is 0 for local time */
    BOOL iso;
} DateParser;

static int date_char(DateParser *p) { return p->at < p->text->len ? string_get(p->text, p->at) : 0; }

static DateToken date_word(DateParser *p) {
    static const struct {
        char name[5];
        int kind, value;
    } words[] = {
        {"AM", DATE_MERIDIEM, 0}, {"PM", DATE_MERIDIEM, 12}, {"T", DATE_T, 0},       {"Z", DATE_ZONE, 0},    {"UT", DATE_ZONE, 0},
        {"UTC", DATE_ZONE, 0},    {"GMT", DATE_ZONE, 0},     {"EDT", DATE_ZONE, -4}, {"EST", DATE_ZONE, -5}, {"CDT", DATE_ZONE, -5},
        {"CST", DATE_ZONE, -6},   {"MDT", DATE_ZONE, -6},    {"MST", DATE_ZONE, -7}, {"PDT", DATE_ZONE, -7}, {"PST", DATE_ZONE, -8},
        /* V8 rejects these, but released functions can rely on them. */
        {"WET", DATE_ZONE, 0},    {"WEST", DATE_ZONE, 1},    {"CET", DATE_ZONE, 1},  {"CEST", DATE_ZONE, 2}, {"EET", DATE_ZONE, 2},
        {"EEST", DATE_ZONE, 3},
    };
    uint8_t prefix[5] = {0};
    int length = 0;
    for (int c; (c = date_char(p)) >= 'A' && !lre_is_space(c); p->at++, length++)
        if (length < 4) prefix[length] = c < 128 ? upper_ascii(c) : '?';
    int month = find_abbrev(prefix, 0, month_names, 12);
    if (month >= 0) return (DateToken){DATE_MONTH, month + 1, length};
    for (size_t i = 0; length <= 4 && i < countof(words); i++)
        if (!memcmp(prefix, words[i].name, 4)) return (DateToken){words[i].kind, words[i].value, length};
    return (DateToken){DATE_WORD};
}

static DateToken date_scan(DateParser *p) {
    int c = date_char(p);
    if (!c) return (DateToken){DATE_END};
    if (is_digit(c)) {
        DateToken t = {DATE_NUMBER};
        for (; is_digit(c = date_char(p)); p->at++, t.length++)
            if (t.value < 100000000) t.value = t.value * 10 + c - '0'; /* keeps DATE_DIGITS significant digits */
        return t;
    }
    if (c >= 'A' && !lre_is_space(c)) return date_word(p);
    p->at++;
    for (int depth = c == '(', inner; depth && (inner = date_char(p)); p->at++) depth += (inner == '(') - (inner == ')');
    return (DateToken){lre_is_space(c) ? DATE_SPACE : c};
}

static DateToken date_take(DateParser *p) {
    DateToken t = p->next;
    p->next = date_scan(p);
    return t;
}

static BOOL date_skip(DateParser *p, int kind) { return p->next.kind == kind && (date_take(p), TRUE); }
static int date_sign(DateToken t) { return (t.kind == '+') - (t.kind == '-'); }
static BOOL date_is_z(DateToken t) { return t.kind == DATE_ZONE && t.length == 1; }
static void date_zone(DateParser *p, int hours) { p->sign = hours < 0 ? -1 : 1, p->hours = abs(hours), p->minutes = 0; }

/* Consumes the next token if it is a number with the given length and range. */
static BOOL date_field(DateParser *p, int length, int least, int most, int *to) {
    if (p->next.kind != DATE_NUMBER || p->next.length != length || p->next.value < least || p->next.value > most) return FALSE;
    *to = date_take(p).value;
    return TRUE;
}

/* Reads the digits after a decimal point as the last field of the time. */
static BOOL date_fraction(DateParser *p) {
    DateToken t = date_take(p);
    for (int n = t.length; n < 3; n++) t.value *= 10;
    for (int n = min_int(t.length, DATE_DIGITS); n > 3; n--) t.value /= 10;
    if (p->times < 4) p->time[p->times] = t.value;
    p->times = 4;
    return t.kind == DATE_NUMBER;
}

/* Reads a date up to the first token that is not ISO 8601, and reports whether the date is complete. */
static BOOL date_iso_day(DateParser *p) {
    int sign = date_sign(p->next);
    if (sign) date_take(p);
    if (!date_field(p, sign ? 6 : 4, 0, 999999, &p->day[0])) return FALSE;
    if (sign < 0 && !(p->day[0] = -p->day[0])) return FALSE;
    for (p->days = 1; p->days < 3 && date_skip(p, '-'); p->days++)
        if (!date_field(p, 2, 1, p->days == 1 ? 12 : 31, &p->day[p->days])) return FALSE;
    return p->next.kind == DATE_T || p->next.kind == DATE_END;
}

static BOOL date_iso_time(DateParser *p) {
    if (!date_skip(p, DATE_T)) return date_zone(p, 0), TRUE;
    if (!date_field(p, 2, 0, 24, &p->time[0]) || !date_skip(p, ':') || !date_field(p, 2, 0, 59, &p->time[1])) return FALSE;
    if (date_skip(p, ':')) {
        if (!date_field(p, 2, 0, 59, &p->time[2])) return FALSE;
        p->times = 3;
        if (date_skip(p, '.') && ((p->time[0] == 24 && p->next.value) || !date_fraction(p))) return FALSE;
    }
    if (date_is_z(p->next)) {
        date_zone(p, date_take(p).value);
    } else if (date_sign(p->next)) {
        int both;
        p->sign = date_sign(date_take(p));
        if (date_field(p, 4, 0, 2359, &both)) p->hours = both / 100, p->minutes = both % 100;
        else if (!date_field(p, 2, 0, 23, &p->hours) || !date_skip(p, ':') || !date_field(p, 2, 0, 59, &p->minutes)) return FALSE;
    }
    return p->minutes < 60 && p->next.kind == DATE_END;
}

/* Assigns a number in free form to the time, the offset or the date. */
static BOOL date_number(DateParser *p, int n) {
    BOOL continues_time = p->times > 0 && p->times < 4 && n < (p->times == 3 ? 1000 : 60);
    if (date_skip(p, ':')) {
        if (p->times == 4) return FALSE;
        p->time[p->times++] = n;
        if (date_skip(p, ':')) return ++p->times == 2;
        date_skip(p, '.');
    } else if (date_skip(p, '.') && continues_time) {
        p->time[p->times++] = n;
        return date_fraction(p);
    } else if (p->minutes == DATE_UNSET && n < 60) {
        p->minutes = n;
    } else if (continues_time) {
        p->time[p->times] = n, p->times = 4;
        return p->next.kind == DATE_END || p->next.kind == DATE_SPACE || date_is_z(p->next) || date_sign(p->next);
    } else {
        if (p->days == 3) return FALSE;
        p->day[p->days++] = n;
        date_skip(p, '-');
    }
    return TRUE;
}

static BOOL date_offset(DateParser *p, int sign) {
    DateToken t = p->next.kind == DATE_NUMBER ? date_take(p) : (DateToken){0};
    p->sign = sign, p->hours = t.value, p->minutes = 0;
    if (p->next.kind == ':') return p->minutes = DATE_UNSET, TRUE;
    if (t.length > 2) p->hours = t.value / 100, p->minutes = t.value % 100;
    return t.length >= 1 && t.length <= 4;
}

/* Unknown words, such as the day of the week, are skipped only before the first number. */
static BOOL date_free_form(DateParser *p) {
    for (DateToken t; (t = date_take(p)).kind != DATE_END;) {
        BOOL started = p->days || p->times, utc = p->sign && !p->hours && !p->minutes;
        if (t.kind == DATE_NUMBER) {
            if (!date_number(p, t.value)) return FALSE;
        } else if (t.kind == DATE_MERIDIEM && p->times) {
            p->meridiem = t.value;
        } else if (t.kind == DATE_MONTH) {
            p->month = t.value;
            date_skip(p, '-');
        } else if (t.kind == DATE_ZONE && started) {
            date_zone(p, t.value);
        } else if (t.kind >= DATE_WORD) {
            if (started || p->next.kind == DATE_NUMBER) return FALSE;
        } else if (date_sign(t) && (utc || p->times)) {
            if (!date_offset(p, date_sign(t))) return FALSE;
        } else if ((date_sign(t) || t.kind == ')') && started) {
            return FALSE;
        }
    }
    return p->days > 0;
}

static double date_milliseconds(DateParser *p) {
    int *d = p->day, *t = p->time, year, month, day;
    BOOL year_first = p->iso || d[0] < 1 || d[0] > 31;
    if (p->month) year = d[!year_first], month = p->month, day = d[year_first];
    else if (year_first) year = d[0], month = d[1], day = d[2];
    else year = d[2], month = d[0], day = d[1];
    if (!p->iso && year >= 0 && year < 100) year += year < 50 ? 2000 : 1900;
    if (month < 1 || month > 12 || day < 1 || day > 31) return NAN;
    if (p->meridiem != DATE_UNSET) {
        if (t[0] > 12) return NAN;
        t[0] = t[0] % 12 + p->meridiem;
    }
    if (t[0] > 24 || t[1] > 59 || t[2] > 59 || t[3] > 999 || (t[0] == 24 && (t[1] | t[2] | t[3]))) return NAN;
    double fields[] = {year, month - 1, day, t[0] - p->sign * p->hours, t[1] - p->sign * max_int(p->minutes, 0), t[2], t[3]};
    return set_date_fields(fields, !p->sign);
}

static JSValue date_parse(JSContext *ctx, JSValueConst this_val, int argc, JSValueConst *argv) {
    JSValue text = JS_ToString(ctx, argv[0]);
    if (JS_IsException(text)) return text;
    DateParser p = {.text = JS_VALUE_GET_STRING(text), .day = {1, 1, 1}, .meridiem = DATE_UNSET};
    date_take(&p);
    BOOL valid = (p.iso = date_iso_day(&p)) ? date_iso_time(&p) : date_free_form(&p);
    JS_FreeValue(ctx, text);
    return JS_NewFloat64(ctx, valid ? date_milliseconds(&p) : NAN);
}
