/* JSON.parse. QuickJS's own parser shares the tokenizer of JavaScript, which is slow and accepts "\d", 1. and -01. */

typedef struct json_member {
    JSAtom name;
    JSValue value;
} json_member;

typedef struct json_reader {
    JSContext *ctx;
    const uint8_t *start, *p; /* the text is UTF-8, and ends with a zero byte */
    json_member *members;     /* of the objects that are open */
    int count, capacity;
} json_reader;

enum { JSON_EXACT_DIGITS = 15, JSON_LAYOUTS = 64, JSON_LAYOUT_MEMBERS = 64 };

/* The layouts of recent objects, by the hash of their names. */
static JSShape *json_layouts[JSON_LAYOUTS];

static JSValue json_value(json_reader *r);

static JSValue json_unexpected(json_reader *r) {
    return JS_ThrowSyntaxError(r->ctx, "unexpected %s in JSON at byte %d", *r->p ? "character" : "end", (int)(r->p - r->start));
}

SHORTCUT uint8_t json_peek(json_reader *r) {
    while (*r->p <= ' ' && (*r->p == ' ' || *r->p == '\n' || *r->p == '\r' || *r->p == '\t')) r->p++;
    return *r->p;
}

SHORTCUT BOOL json_skip(json_reader *r, uint8_t c) { return json_peek(r) == c && r->p++; }

/* Returns the end of the ASCII characters that a string can contain without an escape. */
SHORTCUT const uint8_t *json_plain_end(const uint8_t *p) {
    while ((int8_t)*p >= ' ' && *p != '"' && *p != '\\') p++;
    return p;
}

/* Reads an escape or a character that is not ASCII. Returns -1 if there is neither. */
static int json_character(json_reader *r) {
    static const char letters[] = "\"\\/bfnrt", meanings[] = "\"\\/\b\f\n\r\t";
    if (*r->p >= 0x80) return unicode_from_utf8(r->p, UTF8_CHAR_LEN_MAX, &r->p);
    if (*r->p != '\\' || !*++r->p) return -1;
    const char *letter = strchr(letters, *r->p);
    if (letter) return r->p++, meanings[letter - letters];
    if (*r->p != 'u') return -1;
    int c = 0;
    for (int i = 0, digit; i < 4; i++, c = c << 4 | digit)
        if ((digit = from_hex(*++r->p)) < 0) return -1;
    return r->p++, c;
}

/* Reads a string after its opening quote. */
static JSValue json_string(json_reader *r) {
    const uint8_t *from = r->p;
    r->p = json_plain_end(from);
    if (*r->p == '"') return js_new_string8_len(r->ctx, (const char *)from, (int)(r->p++ - from));
    StringBuffer b;
    string_buffer_init(r->ctx, &b, (int)(r->p - from) + 16);
    for (;; r->p = json_plain_end(from = r->p)) {
        string_buffer_write8(&b, from, (int)(r->p - from));
        if (*r->p == '"') return r->p++, string_buffer_end(&b);
        int c = json_character(r);
        if (c < 0) return string_buffer_free(&b), json_unexpected(r);
        string_buffer_putc(&b, (uint32_t)c);
    }
}

/* Reads a member's name after its opening quote. */
static JSAtom json_name(json_reader *r) {
    const uint8_t *from = r->p, *end = json_plain_end(from);
    if (*end == '"') return r->p = end + 1, JS_NewAtomLen(r->ctx, (const char *)from, (size_t)(end - from));
    JSValue name = json_string(r);
    return JS_IsException(name) ? JS_ATOM_NULL : JS_NewAtomStr(r->ctx, JS_VALUE_GET_STRING(name));
}

static JSValue json_number(json_reader *r) {
    const uint8_t *from = r->p, *digits = from + (*from == '-'), *p = digits;
    double mantissa = 0, scale = 1;
    for (; is_digit(*p) && (p == digits || *digits != '0'); p++) mantissa = mantissa * 10 + (*p - '0');
    if (p == digits) return r->p = p, json_unexpected(r);
    if (*p == '.' && is_digit(p[1]))
        for (p++; is_digit(*p); p++) mantissa = mantissa * 10 + (*p - '0'), scale *= 10;
    BOOL exact = p - digits <= JSON_EXACT_DIGITS; /* the division then rounds correctly */
    const uint8_t *exponent = (*p | 0x20) != 'e' ? NULL : p + 1 + (p[1] == '+' || p[1] == '-');
    if (exponent && is_digit(*exponent))
        for (p = exponent, exact = FALSE; is_digit(*p);) p++;
    r->p = p;
    return exact ? JS_NewFloat64(r->ctx, (from == digits ? mantissa : -mantissa) / scale) : js_atof(r->ctx, (const char *)from, NULL, 10, 0);
}

static JSValue json_array(json_reader *r) {
    JSValue array = JS_NewArray(r->ctx);
    if (JS_IsException(array) || json_skip(r, ']')) return array;
    do {
        if (!engine_push(r->ctx, array, json_value(r))) return JS_FreeValue(r->ctx, array), JS_EXCEPTION;
    } while (json_skip(r, ','));
    return json_skip(r, ']') ? array : (JS_FreeValue(r->ctx, array), json_unexpected(r));
}

/* Creates an object, and adds references to the members. */
static JSValue json_object_of(JSContext *ctx, const json_member *members, int count) {
    uint32_t hash = 0;
    for (int i = 0; i < count; i++) hash = hash * 31 + members[i].name;
    JSShape **layout = &json_layouts[hash % JSON_LAYOUTS];
    BOOL known = *layout && (*layout)->prop_count == count;
    for (int i = 0; known && i < count; i++) known = get_shape_prop(*layout)[i].atom == members[i].name;
    JSValue object = known ? JS_NewObjectFromShape(ctx, js_dup_shape(*layout), JS_CLASS_OBJECT) : JS_NewObject(ctx);
    if (JS_IsException(object)) return object;
    JSObject *p = JS_VALUE_GET_OBJ(object);
    for (int i = 0; i < count; i++) {
        JSValue v = JS_DupValue(ctx, members[i].value);
        if (known) p->prop[i].u.value = v;
        else if (define_field(ctx, object, members[i].name, v, JS_PROP_C_W_E) < 0) return JS_FreeValue(ctx, object), JS_EXCEPTION;
    }
    if (!known && count <= JSON_LAYOUT_MEMBERS && p->shape->is_hashed) { /* QuickJS copies such a layout before it changes it */
        js_free_shape_null(ctx->rt, *layout);
        *layout = js_dup_shape(p->shape);
    }
    return object;
}

/* Reads the members of an object, and its closing brace. */
static BOOL json_members(json_reader *r) {
    if (json_skip(r, '}')) return TRUE;
    do {
        if (!json_skip(r, '"')) return json_unexpected(r), FALSE;
        json_member m = {json_name(r)};
        if (m.name == JS_ATOM_NULL) return FALSE;
        m.value = json_skip(r, ':') ? json_value(r) : json_unexpected(r);
        if (JS_IsException(m.value) || js_resize_array(r->ctx, (void **)&r->members, sizeof m, &r->capacity, (r->count | 15) + 1))
            return JS_FreeAtom(r->ctx, m.name), JS_FreeValue(r->ctx, m.value), FALSE;
        r->members[r->count++] = m;
    } while (json_skip(r, ','));
    return json_skip(r, '}') || (json_unexpected(r), FALSE);
}

static JSValue json_object(json_reader *r) {
    int first = r->count;
    JSValue object = json_members(r) ? json_object_of(r->ctx, r->members + first, r->count - first) : JS_EXCEPTION;
    while (r->count > first) {
        json_member *m = &r->members[--r->count];
        JS_FreeAtom(r->ctx, m->name);
        JS_FreeValue(r->ctx, m->value);
    }
    return object;
}

static JSValue json_word(json_reader *r, const char *word, JSValue meaning) {
    for (; *word; word++, r->p++)
        if (*r->p != *word) return json_unexpected(r);
    return meaning;
}

static JSValue json_value(json_reader *r) {
    volatile char frame[64]; /* the check measures only this stack, so each level must use some of it */
    frame[0] = 0;
    if (js_check_stack_overflow(r->ctx->rt, sizeof frame)) return JS_ThrowStackOverflow(r->ctx);
    switch (json_peek(r)) {
    case '{': return r->p++, json_object(r);
    case '[': return r->p++, json_array(r);
    case '"': return r->p++, json_string(r);
    case 't': return json_word(r, "true", JS_TRUE);
    case 'f': return json_word(r, "false", JS_FALSE);
    case 'n': return json_word(r, "null", JS_NULL);
    default: return json_number(r);
    }
}

static JSValue json_parse(JSContext *ctx, const char *text, size_t size, const char *name) {
    json_reader r = {ctx, (const uint8_t *)text, (const uint8_t *)text};
    JSValue v = json_value(&r);
    js_free(ctx, r.members);
    if (JS_IsException(v) || (!json_peek(&r) && r.p == r.start + size)) return v;
    return JS_FreeValue(ctx, v), json_unexpected(&r);
}
