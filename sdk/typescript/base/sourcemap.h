/* Maps positions in the bundled script to its source files, for errors and for weir_stack. */

#define CODE_FILE "javascript/code.js"

/* An entry of the table that platform/tools/modulefile creates. Its line and column are 0-based. */
typedef struct mapping { int32_t line, column, source, source_line; } mapping;

static struct {
    const mapping *mappings; /* sorted by position */
    uint32_t count, source_count;
    const char **sources;
} source_map;

/* Converts a 1-based position to a line of the source file that it returns. */
static const char *source_of(int32_t *line, int32_t column) {
    uint32_t at = 0;
    for (uint32_t end = source_map.count; end - at > 1;) {
        uint32_t middle = (at + end) / 2;
        const mapping *m = &source_map.mappings[middle];
        if (m->line < *line - 1 || (m->line == *line - 1 && m->column < column)) at = middle;
        else end = middle;
    }
    if (!source_map.count || (uint32_t)source_map.mappings[at].source >= source_map.source_count) return CODE_FILE;
    *line = source_map.mappings[at].source_line;
    return source_map.sources[source_map.mappings[at].source];
}

HOST(do_source_map) {
    UNUSED;
    scalar table;
    uint32_t count = (uint32_t)int_at(argv[1], "length");
    if (!bytes_of(argv[0], &table) || !(source_map.sources = js_mallocz(js, (count + 1) * sizeof *source_map.sources))) return JS_EXCEPTION;
    for (uint32_t i = 0; i < count; i++) { /* the names and the table live as long as the instance */
        JSValue name = JS_GetPropertyUint32(js, argv[1], i);
        source_map.sources[i] = JS_ToCString(js, name);
        JS_FreeValue(js, name);
        if (!source_map.sources[i]) return JS_EXCEPTION;
    }
    JS_DupValue(js, argv[0]);
    source_map.mappings = (const void *)table.b.p, source_map.count = table.b.n / sizeof(mapping), source_map.source_count = count;
    return JS_UNDEFINED;
}

HOST(do_source_line) {
    UNUSED;
    int32_t line, column;
    if (JS_ToInt32(js, &line, argv[0]) || JS_ToInt32(js, &column, argv[1])) return JS_EXCEPTION;
    JSValue place = JS_NewArray(js);
    JS_SetPropertyUint32(js, place, 0, JS_NewString(js, source_of(&line, column)));
    JS_SetPropertyUint32(js, place, 1, JS_NewInt32(js, line));
    return place;
}

static void stack_put_frames(void) {
    engine_frame f = {0};
    for (uint32_t depth = 0; js && depth < MAX_STACK_FRAMES && engine_next_frame(js, &f); depth++) {
        bool in_script = f.file && !strcmp(f.file, CODE_FILE);
        int32_t line = f.line;
        const char *file = in_script ? source_of(&line, f.column) : f.file ? f.file : "";
        if (f.name) stack_put_name(f.name, f.name_length, f.name_width);
        else stack_put_name("<anonymous>", sizeof "<anonymous>" - 1, STACK_UTF8);
        stack_put_name(file, (uint32_t)strlen(file), STACK_UTF8);
        stack_put_line(in_script && !strstr(file, "node_modules/") ? (uint32_t)line : 0);
    }
}
