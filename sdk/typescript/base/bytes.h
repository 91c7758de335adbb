/* The functions of Native in ../web/native.ts, whose loops over bytes would be slow in the interpreter. */
#include "digest.h"

int unicode_from_utf8(const uint8_t *p, int max_len, const uint8_t **next); /* of QuickJS */

/* A conversion writes at most the given multiple of its input's length plus 4 bytes, and returns how many it has written. */
typedef struct conversion {
    size_t (*write)(uint8_t *to, const uint8_t *from, size_t n);
    size_t multiple;
    bool makes_text;
} conversion;

static size_t to_latin1(uint8_t *to, const uint8_t *from, size_t n) { return memcpy(to, from, n), n; }

/* Keeps the low byte of each UTF-16 code unit. */
static size_t from_latin1(uint8_t *to, const uint8_t *cesu8, size_t n) {
    size_t written = 0;
    for (size_t i = 0; i < n; i++) {
        if (cesu8[i] < 0x80) {
            to[written++] = cesu8[i];
            continue;
        }
        i += cesu8[i] < 0xe0 ? 1 : 2;
        to[written++] = (uint8_t)(cesu8[i - 1] << 6 | (cesu8[i] & 63));
    }
    return written;
}

static size_t to_hex(uint8_t *to, const uint8_t *from, size_t n) {
    static const char digits[] = "0123456789abcdef";
    for (size_t i = 0; i < n; i++) to[2 * i] = digits[from[i] >> 4], to[2 * i + 1] = digits[from[i] & 15];
    return 2 * n;
}

static int hex_value(uint8_t c) { return c >= '0' && c <= '9' ? c - '0' : (c | 32) >= 'a' && (c | 32) <= 'f' ? (c | 32) - 'a' + 10 : -1; }

/* Stops at the first invalid pair of digits. */
static size_t from_hex(uint8_t *to, const uint8_t *from, size_t n) {
    size_t written = 0;
    for (; written < n / 2; written++) {
        int high = hex_value(from[2 * written]), low = hex_value(from[2 * written + 1]);
        if (high < 0 || low < 0) break;
        to[written] = (uint8_t)(high << 4 | low);
    }
    return written;
}

static size_t to_base64(uint8_t *to, const uint8_t *from, size_t n) {
    static const char digits[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
    size_t written = 0;
    for (size_t i = 0; i < n; i += 3) {
        uint32_t bits = (uint32_t)from[i] << 16 | (i + 1 < n ? from[i + 1] << 8 : 0) | (i + 2 < n ? from[i + 2] : 0);
        for (size_t k = 0; k < 4; k++) to[written++] = i + k > n ? '=' : digits[bits >> (18 - 6 * k) & 63];
    }
    return written;
}

static int base64_value(uint8_t c) {
    if (c >= 'A' && c <= 'Z') return c - 'A';
    if (c >= 'a' && c <= 'z') return c - 'a' + 26;
    if (c >= '0' && c <= '9') return c - '0' + 52;
    return c == '+' || c == '-' ? 62 : c == '/' || c == '_' ? 63 : -1;
}

/* Accepts both alphabets, skips other characters, and stops at the padding. */
static size_t from_base64(uint8_t *to, const uint8_t *from, size_t n) {
    size_t written = 0;
    uint32_t bits = 0, count = 0;
    for (size_t i = 0; i < n && from[i] != '='; i++) {
        int value = base64_value(from[i]);
        if (value < 0) continue;
        bits = bits << 6 | (uint32_t)value, count += 6;
        if (count >= 8) to[written++] = (uint8_t)(bits >> (count -= 8));
    }
    return written;
}

static size_t from_percent(uint8_t *to, const uint8_t *from, size_t n) {
    size_t written = 0;
    for (size_t i = 0; i < n; i++, written++) {
        if (from[i] == '%' && i + 2 < n && from_hex(to + written, from + i + 1, 2)) i += 2;
        else to[written] = from[i];
    }
    return written;
}

static const conversion conversions[] = {
    {to_latin1, 1, true}, {from_latin1, 1, false}, {to_hex, 2, true}, {from_hex, 1, false}, {to_base64, 2, true}, {from_base64, 1, false},
    {from_percent, 1, false},
};

/* The longest string of QuickJS. */
enum { MAX_TEXT_BYTES = (1 << 30) - 1 };

static JSValue convert(JSContext *ctx, JSValueConst self, int argc, JSValueConst *argv, int which) {
    (void)self, (void)argc;
    const conversion *c = &conversions[which];
    scalar input = {.text = NULL};
    size_t n;
    if (c->makes_text) {
        if (!bytes_of(argv[0], &input)) return JS_ThrowTypeError(ctx, "expected a Uint8Array");
        n = input.b.n;
    } else if (!(input.b.p = input.text = JS_ToCStringLen2(ctx, &n, argv[0], c->write == from_latin1))) {
        return JS_EXCEPTION;
    }
    JSValue result = JS_EXCEPTION;
    uint8_t *out = NULL;
    if (n > (MAX_TEXT_BYTES - 4) / c->multiple) {
        JS_ThrowRangeError(ctx, "the result is too long");
    } else if ((out = js_malloc(ctx, n * c->multiple + 4))) {
        n = c->write(out, input.b.p, n);
        result = c->makes_text ? engine_new_ascii(ctx, (const char *)out, (uint32_t)n) : bytes_from(out, n);
    }
    js_free(ctx, out);
    scalar_end(&input);
    return result;
}

static JSValue to_text(JSContext *ctx, JSValueConst self, int argc, JSValueConst *argv) {
    (void)self, (void)argc;
    scalar input;
    if (!bytes_of(argv[0], &input)) return JS_ThrowTypeError(ctx, "expected a Uint8Array");
    for (const uint8_t *p = (const uint8_t *)input.b.p, *end = p + input.b.n; p < end;) {
        int c = *p < 0x80 ? *p++ : unicode_from_utf8(p, (int)(end - p), &p);
        if (c < 0 || c > 0x10ffff || (c >= 0xd800 && c <= 0xdfff)) return JS_UNDEFINED;
    }
    return JS_NewStringLen(ctx, input.b.p, input.b.n);
}

static JSValue digest_parts(JSContext *ctx, JSValueConst self, int argc, JSValueConst *argv) {
    (void)self, (void)argc;
    uint32_t kind;
    if (JS_ToUint32(ctx, &kind, argv[0]) || kind >= DIGEST_KINDS) return JS_ThrowRangeError(ctx, "unknown algorithm");
    digest d;
    digest_start(&d, kind);
    for (uint32_t i = 0, parts = (uint32_t)int_at(argv[1], "length"); i < parts; i++) {
        JSValue part = JS_GetPropertyUint32(ctx, argv[1], i);
        scalar input = {.text = NULL};
        bool valid = text_of(part, &input) || bytes_of(part, &input);
        if (valid) digest_add(&d, input.b.p, input.b.n);
        scalar_end(&input);
        JS_FreeValue(ctx, part);
        if (!valid) return JS_ThrowTypeError(ctx, "expected a string or a Uint8Array");
    }
    uint8_t out[MAX_DIGEST_BYTES];
    return bytes_from(out, digest_finish(&d, out));
}

static const JSCFunctionListEntry native_functions[] = {
    JS_CFUNC_MAGIC_DEF("toLatin1", 1, convert, 0), JS_CFUNC_MAGIC_DEF("fromLatin1", 1, convert, 1),
    JS_CFUNC_MAGIC_DEF("toHex", 1, convert, 2),    JS_CFUNC_MAGIC_DEF("fromHex", 1, convert, 3),
    JS_CFUNC_MAGIC_DEF("toBase64", 1, convert, 4), JS_CFUNC_MAGIC_DEF("fromBase64", 1, convert, 5),
    JS_CFUNC_MAGIC_DEF("fromPercent", 1, convert, 6), JS_CFUNC_DEF("toText", 1, to_text),
    JS_CFUNC_DEF("digest", 2, digest_parts),
};
