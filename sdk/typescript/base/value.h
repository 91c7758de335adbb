/* Converts values between JavaScript and the ABI: frame columns, state rows and map keys. A shape describes the type
 * of a value, and is built once from the Type that a script declares.
 *
 * Readers return JS_EXCEPTION if they fail. Writers return false, with an exception only if JavaScript threw one. The
 * outermost caller then asks explain() of sandbox.js what is wrong with the value. */
#include <math.h>
#include <stdlib.h>
#include <string.h>
#include "engine.h"
#include "script.h"

static JSContext *js;
static JSValue entries_of, map_from; /* functions of sandbox.js */

typedef struct shape {
    uint8_t kind, precision, scale; /* kind is a weir_type */
    bool nullable, exact;           /* exact: an int64 that is a bigint */
    bool flat;                      /* a struct of scalars */
    uint32_t count;                 /* of kids: members of a struct, the element of a list, key and value of a map */
    struct shape *kids;
    JSAtom *names; /* of a struct's members */
    JSValue type;
    JSValue model; /* of a struct; see engine.h */
} shape;

#define MOST_EXACT INT64_C(9007199254740991)
#define PINNED_LAYOUTS 64 /* their memory grows quadratically */
#define DAY_MS INT64_C(86400000)

/* ---- Objects ---- */

static int32_t int_at(JSValueConst o, const char *name) {
    JSValue v = JS_GetPropertyStr(js, o, name);
    int32_t n = 0;
    JS_ToInt32(js, &n, v); /* undefined is 0 */
    JS_FreeValue(js, v);
    return n;
}

/* Makes the model of a struct. The objects with its first members stay allocated too, so that QuickJS finds the layouts
 * that an object literal passes through instead of making them for each row. */
static bool model_make(shape *s) {
    for (uint32_t count = s->count > PINNED_LAYOUTS ? s->count : 0; count <= s->count; count++) {
        s->model = JS_NewObject(js);
        for (uint32_t m = 0; m < count; m++)
            if (JS_IsException(s->model) || JS_DefinePropertyValue(js, s->model, s->names[m], JS_UNDEFINED, JS_PROP_C_W_E) < 0) return false;
    }
    return !JS_IsException(s->model);
}

static bool shape_read(shape *s, JSValueConst type) {
    *s = (shape){.kind = (uint8_t)int_at(type, "kind"), .precision = (uint8_t)int_at(type, "precision"), .scale = (uint8_t)int_at(type, "scale"),
                 .nullable = int_at(type, "nullable"), .exact = int_at(type, "exact"), .type = JS_DupValue(js, type)};
    JSValue kids = JS_GetPropertyStr(js, type, "kids"), names = JS_GetPropertyStr(js, type, "names");
    s->count = (uint32_t)int_at(kids, "length");
    s->kids = js_mallocz(js, (s->count + 1) * sizeof *s->kids);
    s->names = js_mallocz(js, (s->count + 1) * sizeof *s->names);
    bool read = s->kids && s->names;
    s->flat = s->kind == WEIR_STRUCT;
    for (uint32_t i = 0; read && i < s->count; i++) {
        JSValue kid = JS_GetPropertyUint32(js, kids, i);
        read = shape_read(&s->kids[i], kid);
        JS_FreeValue(js, kid);
        s->flat = s->flat && s->kids[i].kind < WEIR_LIST;
        if (s->kind != WEIR_STRUCT) continue;
        JSValue name = JS_GetPropertyUint32(js, names, i);
        s->names[i] = JS_ValueToAtom(js, name);
        JS_FreeValue(js, name);
    }
    JS_FreeValue(js, kids);
    JS_FreeValue(js, names);
    return read && (s->kind != WEIR_STRUCT || model_make(s));
}

/* Takes ownership of v. */
static inline bool member_set(JSValueConst o, JSAtom name, JSValue v) {
    return !JS_IsException(v) && JS_DefinePropertyValue(js, o, name, v, JS_PROP_C_W_E) >= 0;
}

/* Returns the members of a struct if they can be read by position, or NULL. Only scalars are read that way, because
 * converting a nested value can run JavaScript. */
SCRIPT_INLINE const JSValue *members_of(const shape *s, JSValueConst v) { return s->flat ? engine_values(v, s->model) : NULL; }

static inline bool missing(JSValueConst v) { return JS_IsUndefined(v) || JS_IsNull(v); }

/* Prefixes the error about a value with the name of its column. */
static JSValue blame(JSAtom name) {
    JSValue e = JS_GetException(js), said = JS_GetPropertyStr(js, e, "message");
    const char *column = JS_AtomToCString(js, name), *text = JS_ToCString(js, said);
    if (column && text && JS_IsObject(e)) {
        size_t n = strlen(column) + strlen(text) + 3;
        char *whole = js_malloc(js, n);
        if (whole) {
            strcat(strcat(strcpy(whole, column), ": "), text);
            JS_DefinePropertyValueStr(js, e, "message", JS_NewString(js, whole), JS_PROP_CONFIGURABLE | JS_PROP_WRITABLE);
            js_free(js, whole);
        }
    }
    if (column) JS_FreeCString(js, column);
    if (text) JS_FreeCString(js, text);
    JS_FreeValue(js, said);
    return JS_Throw(js, e);
}

/* ---- Scalars to JavaScript ---- */

SCRIPT_INLINE JSValue integer_from(const shape *s, int64_t v) {
    if (s->exact) return JS_NewBigInt64(js, v);
    if (v <= MOST_EXACT && v >= -MOST_EXACT) return JS_NewInt64(js, v);
    return JS_ThrowRangeError(js, "%lld exceeds the safe integer range; declare it as bigint", (long long)v);
}

/* Returns milliseconds, with microseconds in the fraction. */
static JSValue time_from(int64_t us) { return us % 1000 ? JS_NewFloat64(js, (double)us / 1000) : JS_NewInt64(js, us / 1000); }

static void free_bytes(JSRuntime *rt, void *opaque, void *p) {
    (void)opaque;
    js_free_rt(rt, p);
}

/* Returns a typed array over a buffer, and takes ownership of the buffer. */
static JSValue array_over(JSValue buffer, JSTypedArrayEnum type) {
    if (JS_IsException(buffer)) return buffer;
    JSValue arguments[] = {buffer, JS_UNDEFINED, JS_UNDEFINED}, array = JS_NewTypedArray(js, 3, arguments, type);
    JS_FreeValue(js, buffer);
    return array;
}

static JSValue bytes_from(const void *p, size_t n) {
    uint8_t *copy = js_malloc(js, n + 1);
    if (!copy) return JS_EXCEPTION;
    memcpy(copy, p, n);
    return array_over(JS_NewArrayBuffer(js, copy, n, free_bytes, NULL, 0), JS_TYPED_ARRAY_UINT8);
}

static JSValue decimal_from(const void *p, uint8_t scale) {
    __int128 v;
    char text[48], *at = text + sizeof text;
    memcpy(&v, p, sizeof v);
    unsigned __int128 u = v < 0 ? -(unsigned __int128)v : (unsigned __int128)v;
    for (uint32_t digits = 0; u || digits <= scale; digits++) {
        if (digits && digits == scale) *--at = '.';
        *--at = (char)('0' + (int)(u % 10));
        u /= 10;
    }
    if (v < 0) *--at = '-';
    return JS_NewStringLen(js, at, (size_t)(text + sizeof text - at));
}

/* ---- Scalars from JavaScript ---- */

typedef struct scalar {
    union {
        int64_t i;
        double f;
        weir_dec128 d;
    };
    weir_bytes b;
    const char *text; /* must be freed; b points into it */
} scalar;

static inline void scalar_end(scalar *x) {
    if (x->text) JS_FreeCString(js, x->text);
}

/* Converts a value of an int64 column if that requires no call. */
SCRIPT_INLINE bool number_of(const shape *s, JSValueConst v, int64_t *to) {
    if (s->kind != WEIR_INT64 || s->exact) return false;
    if (JS_VALUE_GET_TAG(v) == JS_TAG_INT) return *to = JS_VALUE_GET_INT(v), true;
    if (!JS_TAG_IS_FLOAT64(JS_VALUE_GET_TAG(v))) return false;
    double d = JS_VALUE_GET_FLOAT64(v);
    return fabs(d) <= (double)MOST_EXACT && d == (double)(*to = (int64_t)d);
}

static bool integer_of(const shape *s, JSValueConst v, int64_t *to) {
    int tag = JS_VALUE_GET_TAG(v);
    if (s->exact) {
        if (!JS_IsBigInt(js, v) || JS_ToBigInt64(js, to, v)) return false;
        JSValue back = JS_NewBigInt64(js, *to); /* detects a value that was truncated to 64 bits */
        bool same = JS_StrictEq(js, back, v);
        JS_FreeValue(js, back);
        return same;
    }
    if (tag == JS_TAG_INT) {
        *to = JS_VALUE_GET_INT(v);
    } else {
        if (!JS_TAG_IS_FLOAT64(tag)) return false;
        double d = JS_VALUE_GET_FLOAT64(v);
        if (!(fabs(d) <= (double)MOST_EXACT) || d != (double)(int64_t)d) return false;
        *to = (int64_t)d;
    }
    switch (s->kind) {
    case WEIR_INT8: return *to == (int8_t)*to;
    case WEIR_INT16: return *to == (int16_t)*to;
    case WEIR_INT32: return *to == (int32_t)*to;
    default: return true;
    }
}

static bool time_of(JSValueConst v, int64_t *us) {
    if (JS_VALUE_GET_TAG(v) == JS_TAG_INT) return *us = (int64_t)JS_VALUE_GET_INT(v) * 1000, true;
    if (!JS_IsNumber(v)) return false;
    double ms = JS_VALUE_GET_FLOAT64(v), whole = floor(ms);
    if (!(fabs(ms) < 9.2e15)) return false;
    *us = (int64_t)whole * 1000 + (int64_t)floor((ms - whole) * 1000 + 0.5);
    return true;
}

static bool text_of(JSValueConst v, scalar *to) {
    size_t n;
    if (!JS_IsString(v) || !(to->text = JS_ToCStringLen(js, &n, v))) return false;
    to->b = weirp_span(to->text, (uint32_t)n);
    /* An unpaired surrogate has no UTF-8 form, so it becomes a replacement character, as elsewhere in JavaScript. */
    for (char *p = (char *)(uintptr_t)to->text, *end = p + n; (p = memchr(p, 0xed, (size_t)(end - p))); p++)
        if (end - p >= 3 && (unsigned char)p[1] >= 0xa0) memcpy(p, "\xef\xbf\xbd", 3);
    return true;
}

static bool bytes_of(JSValueConst v, scalar *to) {
    size_t at, n, each, size;
    if (!JS_IsObject(v)) return false;
    JSValue buffer = JS_GetTypedArrayBuffer(js, v, &at, &n, &each);
    uint8_t *p = JS_IsException(buffer) ? NULL : JS_GetArrayBuffer(js, &size, buffer);
    JS_FreeValue(js, buffer); /* v holds it too */
    if (!p) JS_FreeValue(js, JS_GetException(js));
    if (!p || each != 1) return false;
    to->b = weirp_span(p + at, (uint32_t)n);
    return true;
}

static bool decimal_of(const shape *s, JSValueConst v, scalar *to) {
    if (!text_of(v, to)) return false;
    const char *p = to->b.p, *end = p + to->b.n;
    bool minus = p < end && *p == '-', point = false, any = false;
    unsigned __int128 u = 0;
    uint32_t places = 0, digits = 0;
    for (p += p < end && (*p == '-' || *p == '+'); p < end; p++) {
        if (*p == '.' && !point) {
            point = true;
            continue;
        }
        if (*p < '0' || *p > '9') return false;
        any = true;
        if (point && places == s->scale) { /* trailing zeros are not significant */
            if (*p != '0') return false;
            continue;
        }
        places += point;
        u = u * 10 + (unsigned)(*p - '0');
        digits += u != 0;
        if (digits > s->precision) return false;
    }
    for (; places < s->scale; places++) {
        u *= 10;
        digits += u != 0;
    }
    if (!any || digits > s->precision) return false;
    __int128 number = minus ? -(__int128)u : (__int128)u;
    memcpy(&to->d, &number, sizeof number);
    return true;
}

/* The caller must call scalar_end, whatever the result is. */
static bool scalar_of(const shape *s, JSValueConst v, scalar *to) {
    to->text = NULL;
    switch (s->kind) {
    case WEIR_BOOL: return to->i = JS_VALUE_GET_BOOL(v), JS_IsBool(v);
    case WEIR_FLOAT32:
    case WEIR_FLOAT64:
        if (JS_VALUE_GET_TAG(v) == JS_TAG_INT) return to->f = JS_VALUE_GET_INT(v), true;
        return JS_IsNumber(v) && (to->f = JS_VALUE_GET_FLOAT64(v), true);
    case WEIR_DECIMAL: return decimal_of(s, v, to);
    case WEIR_UTF8: return text_of(v, to);
    case WEIR_BINARY: return bytes_of(v, to);
    case WEIR_TIMESTAMP: return time_of(v, &to->i);
    case WEIR_DATE32:
        if (!time_of(v, &to->i) || to->i % (DAY_MS * 1000)) return false;
        to->i /= DAY_MS * 1000;
        return to->i == (int32_t)to->i;
    default: return integer_of(s, v, &to->i);
    }
}

/* ---- Columns ---- */

static JSValue map_of(JSValue flat) {
    if (JS_IsException(flat)) return flat;
    JSValue map = JS_Call(js, map_from, JS_UNDEFINED, 1, &flat);
    JS_FreeValue(js, flat);
    return map;
}

/* Returns value i of a column. The host validates its frames, but offsets are checked again because they are addresses. */
static JSValue column_get(const weir_col *k, uint32_t i, const shape *s) {
    if (s->nullable && !weirp_valid(k, i)) return JS_NULL;
    const unsigned char *p = k->values + (size_t)i * k->width;
    uint32_t from, to;
    JSValue v;
    bool whole = true;
    switch (k->type) {
    case WEIR_BOOL: return JS_NewBool(js, k->values[i >> 3] >> (i & 7) & 1);
    case WEIR_INT8: return JS_NewInt32(js, *(const int8_t *)p);
    case WEIR_INT16: return JS_NewInt32(js, *(const int16_t *)(const void *)p);
    case WEIR_INT32: return JS_NewInt32(js, *(const int32_t *)(const void *)p);
    case WEIR_INT64: return integer_from(s, *(const int64_t *)(const void *)p);
    case WEIR_FLOAT32: return JS_NewFloat64(js, *(const float *)(const void *)p);
    case WEIR_FLOAT64: return JS_NewFloat64(js, *(const double *)(const void *)p);
    case WEIR_DECIMAL: return decimal_from(p, s->scale);
    case WEIR_DATE32: return JS_NewInt64(js, *(const int32_t *)(const void *)p * DAY_MS);
    case WEIR_TIMESTAMP: return time_from(*(const int64_t *)(const void *)p);
    case WEIR_UTF8:
    case WEIR_BINARY:
        from = ((const uint32_t *)(const void *)p)[0];
        to = ((const uint32_t *)(const void *)p)[1];
        if (from > to || to > k->bytes_size) break;
        if (k->type == WEIR_BINARY) return bytes_from(k->bytes + from, to - from);
        if (is_ascii(k->bytes + from, to - from)) return engine_new_ascii(js, (const char *)k->bytes + from, to - from);
        return JS_NewStringLen(js, (const char *)k->bytes + from, to - from);
    case WEIR_LIST:
    case WEIR_MAP:
        if (!weir_range(k, i, &from, &to)) break;
        v = JS_NewArray(js);
        for (uint32_t at = from; whole && at < to; at++) { /* of a map, k + 1 is the struct of key and value */
            if (k->type == WEIR_LIST) whole = engine_push(js, v, column_get(k + 1, at, s->kids));
            else whole = engine_push(js, v, column_get(k + 2, at, &s->kids[0])) &&
                         engine_push(js, v, column_get(k + 2 + k[2].span, at, &s->kids[1]));
        }
        if (!whole) return JS_FreeValue(js, v), JS_EXCEPTION;
        return k->type == WEIR_LIST ? v : map_of(v);
    case WEIR_STRUCT:
        v = JS_NewObject(js);
        k++;
        for (uint32_t m = 0; whole && m < s->count; m++, k += k->span)
            if (!(whole = member_set(v, s->names[m], column_get(k, i, &s->kids[m])))) blame(s->names[m]);
        return whole ? v : (JS_FreeValue(js, v), JS_EXCEPTION);
    default: break;
    }
    return JS_ThrowInternalError(js, "cannot read the call: column offsets are not in ascending order");
}

static JSValue row_get(const weirp_table *t, uint32_t i, const shape *s) {
    JSValue row = engine_new_like(js, s->model), *members = engine_values(row, s->model);
    for (uint32_t m = 0; members && m < s->count; m++) {
        const weir_col *k = &t->nodes[t->top[m]];
        const shape *kid = &s->kids[m];
        JSValue v = k->type == WEIR_INT64 && !kid->nullable ? integer_from(kid, ((const int64_t *)(const void *)k->values)[i]) : column_get(k, i, kid);
        if (JS_IsException(v)) return JS_FreeValue(js, row), blame(s->names[m]);
        members[m] = v;
    }
    return row;
}

static bool entries_begin(JSValueConst v, JSValue *flat, uint32_t *n) {
    *flat = JS_Call(js, entries_of, JS_UNDEFINED, 1, &v);
    if (!JS_IsObject(*flat)) return false; /* v is not a map */
    *n = (uint32_t)int_at(*flat, "length") / 2;
    return true;
}

/* Writes a value into a nested column. */
static bool place_put(weir_place to, const shape *s, JSValueConst v) {
    if (missing(v)) return s->nullable;
    bool put = true;
    uint32_t n;
    switch (s->kind) {
    case WEIR_LIST:
        if (!JS_IsArray(js, v)) return false;
        weir_present(to);
        n = (uint32_t)int_at(v, "length");
        for (uint32_t i = 0; put && i < n; i++) {
            JSValue item = JS_GetPropertyUint32(js, v, i);
            put = !JS_IsException(item) && place_put(weir_add(to), s->kids, item);
            JS_FreeValue(js, item);
        }
        return put;
    case WEIR_MAP: {
        JSValue flat;
        if (!entries_begin(v, &flat, &n)) return false;
        weir_present(to);
        for (uint32_t i = 0; put && i < n; i++) {
            JSValue key = JS_GetPropertyUint32(js, flat, 2 * i), item = JS_GetPropertyUint32(js, flat, 2 * i + 1);
            weir_place entry = weir_add(to);
            put = place_put(weir_member(entry, 0), &s->kids[0], key) && place_put(weir_member(entry, 1), &s->kids[1], item);
            JS_FreeValue(js, key);
            JS_FreeValue(js, item);
        }
        JS_FreeValue(js, flat);
        return put;
    }
    case WEIR_STRUCT:
        if (!JS_IsObject(v)) return false;
        weir_present(to);
        for (uint32_t m = 0; put && m < s->count; m++) {
            JSValue item = JS_GetProperty(js, v, s->names[m]);
            put = !JS_IsException(item) && place_put(weir_member(to, m), &s->kids[m], item);
            JS_FreeValue(js, item);
        }
        return put;
    default: break;
    }
    scalar x;
    put = scalar_of(s, v, &x);
    if (put) switch (s->kind) {
    case WEIR_BOOL: weir_put_bool(to, x.i); break;
    case WEIR_INT8: weir_put_i8(to, (int8_t)x.i); break;
    case WEIR_INT16: weir_put_i16(to, (int16_t)x.i); break;
    case WEIR_INT32:
    case WEIR_DATE32: weir_put_i32(to, (int32_t)x.i); break;
    case WEIR_FLOAT32: weir_put_f32(to, (float)x.f); break;
    case WEIR_FLOAT64: weir_put_f64(to, x.f); break;
    case WEIR_DECIMAL: weir_put_decimal(to, x.d); break;
    case WEIR_UTF8:
    case WEIR_BINARY: weir_put_str(to, x.b); break;
    default: weir_put_i64(to, x.i);
    }
    scalar_end(&x);
    return put;
}

/* Writes a value into column m of a new row, whose nullable columns are initially null. */
static inline bool cell_put(weir_row to, uint32_t m, const shape *k, JSValueConst v) {
    if (missing(v)) return k->nullable;
    if (k->kind != WEIR_INT64 && k->kind != WEIR_TIMESTAMP && k->kind != WEIR_UTF8 && k->kind != WEIR_FLOAT64)
        return place_put(weir_cell(to, m), k, v);
    scalar x;
    bool put = scalar_of(k, v, &x);
    if (put) {
        if (k->kind == WEIR_UTF8) weir_set_str(to, m, x.b);
        else if (k->kind == WEIR_FLOAT64) weir_set_f64(to, m, x.f);
        else weir_set_i64(to, m, x.i);
    }
    scalar_end(&x);
    return put;
}

static bool row_put(weir_ctx *c, uint32_t output, const shape *s, JSValueConst row, const int64_t *time, uint32_t kind) {
    if (!JS_IsObject(row)) return false;
    weir_row to = weir_emit(c, output);
    if (time) weir_set_time(to, *time);
    if (kind) weir_set_kind(to, kind);
    bool put = true;
    const JSValue *members = members_of(s, row);
    for (uint32_t m = 0; put && m < s->count; m++) {
        int64_t number;
        if (members && number_of(&s->kids[m], members[m], &number)) {
            weir_set_i64(to, m, number);
            continue;
        }
        JSValue v = members ? JS_DupValue(js, members[m]) : JS_GetProperty(js, row, s->names[m]);
        put = !JS_IsException(v) && cell_put(to, m, &s->kids[m], v);
        JS_FreeValue(js, v);
    }
    return put;
}

/* ---- State rows: abi/README.md, section 4 ---- */

static bool state_put(const shape *s, JSValueConst v, weir_buf *to);

static bool element_put(const shape *s, JSValue v, weir_buf *to) { /* takes ownership of v */
    unsigned char present = !missing(v);
    weir_put(to, &present, 1);
    bool put = present ? state_put(s, v, to) : s->nullable;
    JS_FreeValue(js, v);
    return put;
}

/* Writes a length-prefixed value. */
static bool nested_put(const shape *s, JSValueConst v, weir_buf *to) {
    bool put = true;
    uint32_t n;
    if (s->kind == WEIR_STRUCT) {
        if (!JS_IsObject(v)) return false;
        const JSValue *members = members_of(s, v);
        for (uint32_t m = 0; put && m < s->count; m++) {
            int64_t number;
            if (members && number_of(&s->kids[m], members[m], &number) && integer_field_put(to, m + 1, number)) continue;
            JSValue item = members ? JS_DupValue(js, members[m]) : JS_GetProperty(js, v, s->names[m]);
            if (missing(item)) {
                put = s->kids[m].nullable;
            } else {
                weir_put_tag(to, m + 1, weirp_wire(s->kids[m].kind));
                put = !JS_IsException(item) && state_put(&s->kids[m], item, to);
            }
            JS_FreeValue(js, item);
        }
        return put;
    }
    if (s->kind == WEIR_LIST) {
        if (!JS_IsArray(js, v)) return false;
        weir_put_uvarint(to, n = (uint32_t)int_at(v, "length"));
        for (uint32_t i = 0; put && i < n; i++) put = element_put(s->kids, JS_GetPropertyUint32(js, v, i), to);
        return put;
    }
    JSValue flat;
    if (!entries_begin(v, &flat, &n)) return false;
    weir_put_uvarint(to, n);
    for (uint32_t i = 0; put && i < 2 * n; i++) put = element_put(&s->kids[i & 1], JS_GetPropertyUint32(js, flat, i), to);
    JS_FreeValue(js, flat);
    return put;
}

static bool state_put(const shape *s, JSValueConst v, weir_buf *to) {
    if (s->kind >= WEIR_LIST) {
        weir_buf inner = {NULL, 0, 0, false};
        bool put = nested_put(s, v, &inner);
        weir_put_uvarint(to, inner.n);
        weir_put(to, inner.p, inner.n);
        weir_buf_free(&inner);
        return put;
    }
    scalar x;
    bool put = scalar_of(s, v, &x);
    float f = (float)x.f;
    if (put) switch (s->kind) {
    case WEIR_FLOAT32: weir_put(to, &f, 4); break;
    case WEIR_FLOAT64: weir_put(to, &x.f, 8); break;
    case WEIR_DECIMAL:
        weir_put_uvarint(to, s->scale);
        weir_put(to, &x.d, 16);
        break;
    case WEIR_UTF8:
    case WEIR_BINARY:
        weir_put_uvarint(to, x.b.n);
        weir_put(to, x.b.p, x.b.n);
        break;
    default: weir_put_int(to, x.i);
    }
    scalar_end(&x);
    return put;
}

static JSValue unreadable(void) { return JS_ThrowTypeError(js, "the stored state has a different type; rename the field whose type changed"); }

/* Returns the initial value of a key, or of a member that was not stored, like zero() of schema.js. */
static JSValue zero_of(const shape *s) {
    if (s->nullable) return JS_NULL;
    static const unsigned char zeros[16];
    JSValue v;
    switch (s->kind) {
    case WEIR_BOOL: return JS_FALSE;
    case WEIR_DECIMAL: return decimal_from(zeros, s->scale);
    case WEIR_UTF8: return JS_NewStringLen(js, "", 0);
    case WEIR_BINARY: return bytes_from("", 0);
    case WEIR_LIST: return JS_NewArray(js);
    case WEIR_MAP: return map_of(JS_NewArray(js));
    case WEIR_STRUCT:
        v = JS_NewObject(js);
        for (uint32_t m = 0; m < s->count; m++)
            if (!member_set(v, s->names[m], zero_of(&s->kids[m]))) return JS_FreeValue(js, v), JS_EXCEPTION;
        return v;
    default: return s->exact ? JS_NewBigInt64(js, 0) : JS_NewInt32(js, 0);
    }
}

/* Reads the value with a wire type at *at. It also accepts integers and floats that are narrower than declared. */
static JSValue state_get(const shape *s, uint32_t wire, weir_bytes *at);

/* Reads member m of a struct, which has its initial value if the row lacks it. IDs ascend. */
static JSValue member_get(const shape *s, uint32_t m, weir_bytes *row) {
    weir_bytes rest = *row;
    uint32_t id = UINT32_MAX, wire = 0;
    if (rest.n && (!weir_take_tag(&rest, &id, &wire) || id <= m)) return unreadable();
    if (id > m + 1) return zero_of(&s->kids[m]);
    *row = rest;
    return state_get(&s->kids[m], wire, row);
}

static JSValue struct_get(const shape *s, weir_bytes row) {
    JSValue o = engine_new_like(js, s->model), *members = engine_values(o, s->model);
    for (uint32_t m = 0; members && m < s->count; m++) {
        int64_t number;
        JSValue v;
        if (s->kids[m].kind == WEIR_INT64 && integer_field_take(&row, m + 1, &number)) {
            v = integer_from(&s->kids[m], number);
        } else {
            weir_bytes rest = row; /* so that row can stay in registers */
            v = member_get(s, m, &rest);
            row = rest;
        }
        if (JS_IsException(v)) return JS_FreeValue(js, o), v;
        members[m] = v;
    }
    return o;
}

static JSValue element_get(const shape *s, weir_bytes *at) {
    if (!at->n) return unreadable();
    at->n--;
    return *at->p++ ? state_get(s, weirp_wire(s->kind), at) : JS_NULL;
}

static JSValue nested_get(const shape *s, weir_bytes inner) {
    uint64_t n;
    if (s->kind == WEIR_STRUCT) return struct_get(s, inner);
    if (!weir_take_uvarint(&inner, &n) || n > inner.n) return unreadable();
    JSValue v = JS_NewArray(js);
    if (s->kind == WEIR_MAP) n *= 2;
    for (uint32_t i = 0; i < n; i++)
        if (!engine_push(js, v, element_get(&s->kids[s->kind == WEIR_MAP ? i & 1 : 0], &inner))) return JS_FreeValue(js, v), JS_EXCEPTION;
    return s->kind == WEIR_MAP ? map_of(v) : v;
}

static JSValue state_get(const shape *s, uint32_t wire, weir_bytes *at) {
    int64_t i;
    uint64_t scale;
    float f;
    double d;
    weir_bytes b;
    unsigned char n[16];
    switch (wire) {
    case WEIR_WIRE_VARINT:
        if (!weir_take_int(at, &i)) break;
        switch (s->kind) {
        case WEIR_BOOL: return JS_NewBool(js, i != 0);
        case WEIR_DATE32: return JS_NewInt64(js, i * DAY_MS);
        case WEIR_TIMESTAMP: return time_from(i);
        case WEIR_INT8:
        case WEIR_INT16:
        case WEIR_INT32:
        case WEIR_INT64: return integer_from(s, i);
        default: return unreadable();
        }
    case WEIR_WIRE_FIXED32:
        if (!weirp_take_raw(at, &f, 4) || (s->kind != WEIR_FLOAT32 && s->kind != WEIR_FLOAT64)) break;
        return JS_NewFloat64(js, f);
    case WEIR_WIRE_FIXED64:
        if (!weirp_take_raw(at, &d, 8) || s->kind != WEIR_FLOAT64) break;
        return JS_NewFloat64(js, d);
    case WEIR_WIRE_DECIMAL:
        if (!weir_take_uvarint(at, &scale) || !weirp_take_raw(at, n, 16) || s->kind != WEIR_DECIMAL) break;
        return decimal_from(n, (uint8_t)scale);
    case WEIR_WIRE_BYTES:
        if (!weir_take_bytes(at, &b)) break;
        if (s->kind == WEIR_UTF8) return JS_NewStringLen(js, b.p, b.n);
        if (s->kind == WEIR_BINARY) return bytes_from(b.p, b.n);
        if (s->kind >= WEIR_LIST) return nested_get(s, b);
        break;
    default: break;
    }
    return unreadable();
}

/* ---- Map keys: canonical bytes, section 3 ---- */

static bool mapkey_of(const shape *s, JSValueConst v, weir_mapkey *k) {
    scalar x;
    bool put = scalar_of(s, v, &x);
    k->bad = false;
    if (!put) {
    } else if (s->kind == WEIR_UTF8) {
        weir_mapkey_bytes(k, x.b);
    } else if (s->kind == WEIR_BOOL) {
        weir_mapkey_bool(k, x.i);
    } else {
        weir_mapkey_i64(k, x.i);
    }
    scalar_end(&x);
    if (k->bad) JS_ThrowRangeError(js, "a map key exceeds 4096 bytes");
    return put && !k->bad;
}

static JSValue mapkey_from(const shape *s, weir_bytes b) {
    if (!b.n) return unreadable();
    b.p++, b.n--; /* the marker of a non-null value */
    if (s->kind == WEIR_UTF8) return JS_NewStringLen(js, b.p, b.n);
    if (s->kind == WEIR_BOOL) return JS_NewBool(js, b.n && *b.p);
    if (b.n != 8) return unreadable();
    uint64_t u = 0;
    for (int i = 0; i < 8; i++) u = u << 8 | (unsigned char)b.p[i];
    int64_t v = (int64_t)(u ^ UINT64_C(1) << 63);
    if (s->kind == WEIR_DATE32) return JS_NewInt64(js, v * DAY_MS);
    return s->kind == WEIR_TIMESTAMP ? time_from(v) : integer_from(s, v);
}
