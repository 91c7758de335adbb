/* Shortcuts for the methods of RegExp. The specification defines them by calls of exec and of a getter for each flag, and split
 * compiles the pattern again. None of that is observable if the script has customized neither the object nor exec. */

typedef struct regexp_search {
    uint8_t *bytecode;
    int flags;
    JSString *text;
    uint8_t *capture[2 * 16];
    int start, end; /* of the latest match */
} regexp_search;

static uint8_t *plain_bytecode(JSContext *ctx, JSValueConst rx) {
    JSValue *last_index = own_value(rx, JS_ATOM_lastIndex, JS_PROP_WRITABLE);
    if (!last_index || JS_VALUE_GET_TAG(*last_index) != JS_TAG_INT) return NULL;
    JSObject *p = JS_VALUE_GET_OBJ(rx), *prototype = JS_VALUE_GET_OBJ(ctx->class_proto[JS_CLASS_REGEXP]);
    if (p->class_id != JS_CLASS_REGEXP || p->shape->prop_count != 1 || p->shape->proto != prototype) return NULL;
    JSValue *exec = own_value(ctx->class_proto[JS_CLASS_REGEXP], JS_ATOM_exec, 0);
    if (!exec) JS_FreeValue(ctx, JS_GetProperty(ctx, rx, JS_ATOM_exec)); /* QuickJS creates a method when it is first read */
    return exec && JS_IsCFunction(ctx, *exec, js_regexp_exec, 0) ? p->u.regexp.bytecode->u.str8 : NULL;
}

/* Returns FALSE if there is no shortcut. */
static BOOL search_begin(regexp_search *s, JSContext *ctx, JSValueConst rx, JSValueConst text) {
    if (JS_VALUE_GET_TAG(text) != JS_TAG_STRING || !(s->bytecode = plain_bytecode(ctx, rx))) return FALSE;
    s->flags = lre_get_flags(s->bytecode), s->text = JS_VALUE_GET_STRING(text);
    return !(s->flags & LRE_FLAG_STICKY) && 2 * (size_t)lre_get_capture_count(s->bytecode) <= countof(s->capture);
}

static int search_offset(const regexp_search *s, int capture) { return (int)(s->capture[capture] - s->text->u.str8) >> s->text->is_wide_char; }

/* Returns 1 for a match, 0 for none, and a negative number if it is out of memory. */
static int search_from(regexp_search *s, JSContext *ctx, int from) {
    int found = from > s->text->len ? 0 : lre_exec(s->capture, s->bytecode, s->text->u.str8, from, s->text->len, s->text->is_wide_char, ctx);
    if (found > 0) s->start = search_offset(s, 0), s->end = search_offset(s, 1);
    return found;
}

static int search_next(regexp_search *s, JSContext *ctx) {
    return search_from(s, ctx, s->start < s->end ? s->end : (int)string_advance_index(s->text, s->end, s->flags & LRE_FLAG_UNICODE));
}

static JSValue regexp_flags(JSContext *ctx, JSValueConst rx) {
    static const struct { char letter; uint8_t bit; } all[] = {
        {'d', LRE_FLAG_INDICES}, {'g', LRE_FLAG_GLOBAL}, {'i', LRE_FLAG_IGNORECASE}, {'m', LRE_FLAG_MULTILINE},
        {'s', LRE_FLAG_DOTALL}, {'u', LRE_FLAG_UNICODE}, {'y', LRE_FLAG_STICKY}};
    const uint8_t *bytecode = plain_bytecode(ctx, rx);
    if (!bytecode) return js_regexp_get_flags(ctx, rx);
    char letters[countof(all)];
    int n = 0, flags = lre_get_flags(bytecode);
    for (size_t i = 0; i < countof(all); i++)
        if (flags & all[i].bit) letters[n++] = all[i].letter;
    return js_new_string8_len(ctx, letters, n);
}

static JSValue regexp_test(JSContext *ctx, JSValueConst rx, int argc, JSValueConst *argv) {
    regexp_search s;
    int found = search_begin(&s, ctx, rx, argv[0]) && !(s.flags & LRE_FLAG_GLOBAL) ? search_from(&s, ctx, 0) : -1;
    return found < 0 ? js_regexp_test(ctx, rx, argc, argv) : JS_NewBool(ctx, found);
}

/* Handles a replacement without patterns such as $1, and a string without a match. */
static JSValue regexp_replace(JSContext *ctx, JSValueConst rx, int argc, JSValueConst *argv) {
    regexp_search s;
    JSString *replacement = JS_VALUE_GET_TAG(argv[1]) == JS_TAG_STRING ? JS_VALUE_GET_STRING(argv[1]) : NULL;
    int found = (replacement || JS_IsFunction(ctx, argv[1])) && search_begin(&s, ctx, rx, argv[0]) ? search_from(&s, ctx, 0) : -1;
    if (found < 0 || (found && (!replacement || string_indexof_char(replacement, '$', 0) >= 0))) return js_regexp_Symbol_replace(ctx, rx, argc, argv);
    if (s.flags & LRE_FLAG_GLOBAL) *own_value(rx, JS_ATOM_lastIndex, 0) = JS_NewInt32(ctx, 0);
    if (!found) return JS_DupValue(ctx, argv[0]);
    StringBuffer b;
    string_buffer_init(ctx, &b, s.text->len);
    int copied = 0;
    for (; found > 0; found = s.flags & LRE_FLAG_GLOBAL ? search_next(&s, ctx) : 0) {
        string_buffer_concat(&b, s.text, copied, s.start);
        string_buffer_concat(&b, replacement, 0, replacement->len);
        copied = s.end;
    }
    string_buffer_concat(&b, s.text, copied, s.text->len);
    return found < 0 ? (string_buffer_free(&b), JS_ThrowOutOfMemory(ctx)) : string_buffer_end(&b);
}

/* Handles a pattern without groups, if there is no limit. */
static JSValue regexp_split(JSContext *ctx, JSValueConst rx, int argc, JSValueConst *argv) {
    regexp_search s;
    if (!JS_IsUndefined(argv[1]) || !search_begin(&s, ctx, rx, argv[0]) || !s.text->len || lre_get_capture_count(s.bytecode) > 1)
        return js_regexp_Symbol_split(ctx, rx, argc, argv);
    JSValue parts = JS_NewArray(ctx);
    BOOL failed = JS_IsException(parts);
    int copied = 0, found = search_from(&s, ctx, 0);
    for (; !failed && found > 0 && s.start < s.text->len; found = search_next(&s, ctx)) {
        if (s.end == copied) continue;
        failed = !engine_push(ctx, parts, js_sub_string(ctx, s.text, copied, s.start));
        copied = s.end;
    }
    if (failed || !engine_push(ctx, parts, found < 0 ? JS_ThrowOutOfMemory(ctx) : js_sub_string(ctx, s.text, copied, s.text->len)))
        return JS_FreeValue(ctx, parts), JS_EXCEPTION;
    return parts;
}
