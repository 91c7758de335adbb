/* QuickJS reads the strings and numbers of JSON as it reads those of JavaScript, so it accepts "\d", 1. and -01. This rejects
 * them. The text ends with a zero byte. */
static JSValue json_parse(JSContext *ctx, const char *text, size_t size, const char *name) {
    BOOL quoted = FALSE;
    for (const char *p = text; p < text + size; p++) {
        const char *invalid = NULL;
        if (*p == '"') quoted = !quoted;
        else if (!quoted && *p == '.' && !is_digit(p[1])) invalid = "number";
        else if (!quoted && *p == '-' && p[1] == '0' && is_digit(p[2]) && (p == text || (p[-1] | 0x20) != 'e')) invalid = "number";
        else if (quoted && *p == '\\' && (!*++p || !strchr("\"\\/bfnrtu", *p) || (*p == 'u' && p[1] == '{'))) invalid = "escape sequence";
        if (invalid) return JS_ThrowSyntaxError(ctx, "invalid %s in JSON at byte %d", invalid, (int)(p - text));
    }
    return JS_ParseJSON(ctx, text, size, name);
}
