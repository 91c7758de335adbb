/* QuickJS, with an allocator and with shortcuts that use its internals. In WebAssembly a call costs more than most of the
 * operations here. build.sh makes patched.c from quickjs.c, in which the interpreter calls the functions declared first. */
#include "engine.h"

#define SHORTCUT static inline __attribute__((always_inline))

SHORTCUT void *allocate(JSMallocState *s, size_t n);
SHORTCUT void piece_free(JSMallocState *s, void *p);
SHORTCUT JSValue get_field(JSContext *ctx, JSValueConst object, JSAtom name);
SHORTCUT int put_field(JSContext *ctx, JSValueConst object, JSAtom name, JSValue v, JSValueConst receiver, int flags);
static int define_field(JSContext *ctx, JSValueConst object, JSAtom name, JSValue v, int flags);
static int define_element(JSContext *ctx, JSValueConst object, JSValue index, JSValue v, int flags);
static int try_element(JSContext *ctx, JSValueConst object, int64_t index, JSValue *v);
static int add_mixed(JSContext *ctx, JSValue *sp);
static JSValue json_parse(JSContext *ctx, const char *text, size_t size, const char *name);
static JSValue date_parse(JSContext *ctx, JSValueConst this_val, int argc, JSValueConst *argv);
static int compare_elements(const void *a, const void *b, void *opaque);
static JSValue regexp_flags(JSContext *ctx, JSValueConst rx);
static JSCFunction regexp_test, regexp_replace, regexp_split;
static int64_t settled_promises;

#include "patched.c"
#undef malloc /* QuickJS forbids direct calls to it */
#undef realloc
#undef free

#include "date.h"
#include "json.h"
#include "promise.h"
#include "sort.h"

/* ---- Memory ---- */

/* Objects are numerous, small and short-lived, so blocks of up to SMALL bytes come from a free list per size. Each
 * block is preceded by its size. */
enum { HEAD = 8, STEP = 16, SMALL = 512, CHUNK = 1 << 15 };
static void *free_pieces[SMALL / STEP + 1];
static char *chunk, *chunk_end;

static inline uint32_t *size_of(const void *p) { return (uint32_t *)((uintptr_t)p - HEAD); }

static __attribute__((noinline)) void *piece_new(JSMallocState *s, size_t n) {
    uint32_t class = n ? (uint32_t)(n + STEP - 1) / STEP : 1;
    void *p;
    if (n > SMALL) {
        char *whole = n < UINT32_MAX - HEAD ? malloc(n + HEAD) : NULL;
        if (!whole) return NULL;
        p = whole + HEAD;
        *size_of(p) = (uint32_t)n;
    } else if ((p = free_pieces[class])) {
        free_pieces[class] = *(void **)p;
    } else {
        uint32_t size = class * STEP;
        if ((size_t)(chunk_end - chunk) < size + HEAD) {
            char *more = malloc(CHUNK);
            if (!more) return NULL;
            chunk = more;
            chunk_end = more + CHUNK;
        }
        p = chunk + HEAD;
        *size_of(p) = size;
        chunk += size + HEAD;
    }
    s->malloc_count++;
    s->malloc_size += *size_of(p); /* determines when cycles are collected */
    return p;
}

SHORTCUT void piece_free(JSMallocState *s, void *p) {
    if (!p) return;
    uint32_t size = *size_of(p);
    s->malloc_count--;
    s->malloc_size -= size;
    if (size > SMALL) {
        free((char *)p - HEAD);
        return;
    }
    *(void **)p = free_pieces[size / STEP];
    free_pieces[size / STEP] = p;
}

static void *piece_resize(JSMallocState *s, void *p, size_t n) {
    if (!p) return piece_new(s, n);
    if (!n) return piece_free(s, p), NULL;
    uint32_t size = *size_of(p);
    if (n <= size && (size <= SMALL || n > SMALL)) return p;
    if (size > SMALL && n > SMALL && n < UINT32_MAX - HEAD) {
        char *whole = realloc((char *)p - HEAD, n + HEAD);
        if (!whole) return NULL;
        *(uint32_t *)(void *)whole = (uint32_t)n;
        s->malloc_size += n - size;
        return whole + HEAD;
    }
    void *new = piece_new(s, n);
    if (!new) return NULL;
    memcpy(new, p, n < size ? n : size);
    piece_free(s, p);
    return new;
}

static size_t piece_size(const void *p) { return *size_of(p); }

SHORTCUT void *allocate(JSMallocState *s, size_t n) {
    void **list = &free_pieces[(n + STEP - 1) / STEP], *p; /* the list for 0 bytes is always empty */
    if (n > SMALL || !(p = *list)) return piece_new(s, n);
    *list = *(void **)p;
    s->malloc_count++;
    s->malloc_size += (n + STEP - 1) / STEP * STEP;
    return p;
}

JSRuntime *engine_new_runtime(void) {
    static const JSMallocFunctions memory = {piece_new, piece_free, piece_resize, piece_size};
    return JS_NewRuntime2(&memory, NULL);
}

/* ---- Instructions ---- */

/* Returns the value of an object's own data property that has the given flags, or NULL. */
SHORTCUT JSValue *own_value(JSValueConst object, JSAtom name, int flags) {
    JSProperty *property;
    JSShapeProperty *found = JS_IsObject(object) ? find_own_property(&property, JS_VALUE_GET_OBJ(object), name) : NULL;
    return found && (found->flags & (JS_PROP_TMASK | JS_PROP_LENGTH | flags)) == flags ? &property->u.value : NULL;
}

SHORTCUT JSValue get_field(JSContext *ctx, JSValueConst object, JSAtom name) {
    JSValue *v = own_value(object, name, 0);
    return v ? JS_DupValue(ctx, *v) : JS_GetProperty(ctx, object, name);
}

SHORTCUT int put_field(JSContext *ctx, JSValueConst object, JSAtom name, JSValue v, JSValueConst receiver, int flags) {
    JSValue *to = own_value(object, name, JS_PROP_WRITABLE);
    if (!to) return JS_SetPropertyInternal(ctx, object, name, v, receiver, flags);
    set_value(ctx, to, v);
    return TRUE;
}

static int define_field(JSContext *ctx, JSValueConst object, JSAtom name, JSValue v, int flags) {
    JSObject *p = JS_VALUE_GET_OBJ(object);
    if (!JS_IsObject(object) || p->class_id != JS_CLASS_OBJECT || !p->extensible || find_own_property1(p, name))
        return JS_DefinePropertyValue(ctx, object, name, v, flags);
    JSProperty *property = add_property(ctx, p, name, JS_PROP_C_W_E);
    if (!property) return JS_FreeValue(ctx, v), -1;
    property->u.value = v;
    return TRUE;
}

/* Returns an array that has no holes and only plain elements, or NULL. */
SHORTCUT JSObject *dense_array(JSValueConst v) {
    JSObject *p = JS_VALUE_GET_OBJ(v);
    return JS_IsObject(v) && p->class_id == JS_CLASS_ARRAY && p->fast_array ? p : NULL;
}

static int define_element(JSContext *ctx, JSValueConst object, JSValue index, JSValue v, int flags) {
    JSObject *p = dense_array(object);
    BOOL appends = p && p->extensible && JS_VALUE_GET_TAG(index) == JS_TAG_INT && (uint32_t)JS_VALUE_GET_INT(index) == p->u.array.count;
    if (appends && (flags & JS_PROP_C_W_E) == JS_PROP_C_W_E) return add_fast_array_element(ctx, p, v, flags);
    return JS_DefinePropertyValueValue(ctx, object, index, v, flags);
}

static int try_element(JSContext *ctx, JSValueConst object, int64_t index, JSValue *v) {
    JSObject *p = dense_array(object);
    if (!p || (uint64_t)index >= p->u.array.count) return JS_TryGetPropertyInt64(ctx, object, index, v);
    *v = JS_DupValue(ctx, p->u.array.u.values[index]);
    return TRUE;
}

/* Adds the two values on top of the stack, which are often a float and an integer. */
static int add_mixed(JSContext *ctx, JSValue *sp) {
    JSValue a = sp[-2], b = sp[-1];
    if (JS_TAG_IS_FLOAT64(JS_VALUE_GET_TAG(a)) && JS_VALUE_GET_TAG(b) == JS_TAG_INT) {
        sp[-2] = __JS_NewFloat64(ctx, JS_VALUE_GET_FLOAT64(a) + JS_VALUE_GET_INT(b));
        return 0;
    }
    return js_add_slow(ctx, sp);
}

#include "regexpmethods.h"

/* ---- Values ---- */

int engine_push(JSContext *ctx, JSValueConst array, JSValue v) {
    return !JS_IsException(v) && add_fast_array_element(ctx, JS_VALUE_GET_OBJ(array), v, JS_PROP_THROW) > 0;
}

const JSValue *engine_elements(JSValueConst v, uint32_t *count) {
    JSObject *p = dense_array(v);
    return p ? (*count = p->u.array.count, p->u.array.u.values) : NULL;
}

JSValue engine_new_iterator(JSContext *ctx) { return JS_NewObjectProto(ctx, ctx->iterator_proto); }

JSValue engine_new_step(JSContext *ctx, JSValue v, int done) { return js_create_iterator_result(ctx, v, done); }

JSValue engine_new_ascii(JSContext *ctx, const char *p, uint32_t n) { return js_new_string8_len(ctx, p, (int)n); }

JSValue engine_new_like(JSContext *ctx, JSValueConst model) {
    JSShape *layout = JS_VALUE_GET_OBJ(model)->shape;
    JSValue v = JS_NewObjectFromShape(ctx, js_dup_shape(layout), JS_CLASS_OBJECT);
    if (JS_IsException(v)) return v;
    JSProperty *properties = JS_VALUE_GET_OBJ(v)->prop;
#pragma clang loop unroll(disable)
    for (int i = layout->prop_count; i--;) properties[i].u.value = JS_UNDEFINED;
    return v;
}

JSValue *engine_values(JSValueConst v, JSValueConst model) {
    _Static_assert(sizeof(JSProperty) == sizeof(JSValue), "the properties of an object are an array of values");
    JSObject *p = JS_VALUE_GET_OBJ(v);
    return JS_IsObject(v) && p->shape == JS_VALUE_GET_OBJ(model)->shape && p->class_id == JS_CLASS_OBJECT ? &p->prop->u.value : NULL;
}

/* ---- The stack ---- */

int engine_next_frame(JSContext *ctx, engine_frame *frame) {
    const JSStackFrame *sf = frame->position ? ((const JSStackFrame *)frame->position)->prev_frame : ctx->rt->current_stack_frame;
    if (!sf || !JS_IsObject(sf->cur_func)) return 0;
    *frame = (engine_frame){.position = sf};
    JSValue *name = own_value(sf->cur_func, JS_ATOM_name, 0);
    if (name && JS_VALUE_GET_TAG(*name) == JS_TAG_STRING && JS_VALUE_GET_STRING(*name)->len) {
        JSString *s = JS_VALUE_GET_STRING(*name);
        frame->name = s->u.str8, frame->name_length = s->len, frame->name_width = 1 + s->is_wide_char;
    }
    JSObject *function = JS_VALUE_GET_OBJ(sf->cur_func);
    JSFunctionBytecode *code = js_class_has_bytecode(function->class_id) ? function->u.func.function_bytecode : NULL;
    if (!code || !code->has_debug) return 1;
    /* cur_pc is not initialized until the function executes an instruction that can throw. */
    uint32_t pc = (uint32_t)((uintptr_t)sf->cur_pc - (uintptr_t)code->byte_code_buf - 1);
    frame->line = find_line_num(ctx, code, pc < (uint32_t)code->byte_code_len ? pc : UINT32_MAX, &frame->column);
    frame->file = (const char *)ctx->rt->atom_array[code->debug.filename]->u.str8;
    return 1;
}
