/* TypeScript and JavaScript functions: QuickJS on weir.h. One module serves every script. A script is an asset. When
 * the host describes or opens a function, the engine starts, sandbox.js runs the script and describes its functions,
 * and the host clones the warm instance. Rows become objects here, without running JavaScript. */
#define WEIR_LATE
#define WEIR_IMPLEMENTATION
#include "value.h"
#include "bytes.h"
#include <wasi/api.h>

/* ---- The package, which scripts import as "weir" ---- */

static const char text_aggregate[] = {
#embed "../src/aggregate.js"
    , 0};
static const char text_combinators[] = {
#embed "../src/combinators.js"
    , 0};
static const char text_endpoint[] = {
#embed "../src/endpoint.js"
    , 0};
static const char text_execution[] = {
#embed "../src/execution.js"
    , 0};
static const char text_function[] = {
#embed "../src/function.js"
    , 0};
static const char text_host[] = {
#embed "../src/host.js"
    , 0};
static const char text_index[] = {
#embed "../src/index.js"
    , 0};
static const char text_manifest[] = {
#embed "../src/manifest.js"
    , 0};
static const char text_model[] = {
#embed "../src/model.js"
    , 0};
static const char text_promisegraph[] = {
#embed "../src/promisegraph.js"
    , 0};
static const char text_sandbox[] = {
#embed "../src/sandbox.js"
    , 0};
static const char text_schema[] = {
#embed "../src/schema.js"
    , 0};
static const char text_stateful[] = {
#embed "../src/stateful.js"
    , 0};
static const char text_typed[] = {
#embed "../src/typed.js"
    , 0};
static const char text_withdrawable[] = {
#embed "../src/withdrawable.js"
    , 0};
static const char text_workflow[] = {
#embed "../src/workflow.js"
    , 0};
static const struct { const char *name, *text; size_t n; } files[] = {
    {"weir/aggregate.js", text_aggregate, sizeof text_aggregate - 1}, {"weir/function.js", text_function, sizeof text_function - 1},
    {"weir/endpoint.js", text_endpoint, sizeof text_endpoint - 1}, {"weir/manifest.js", text_manifest, sizeof text_manifest - 1},
    {"weir/model.js", text_model, sizeof text_model - 1},
    {"weir/combinators.js", text_combinators, sizeof text_combinators - 1}, {"weir/execution.js", text_execution, sizeof text_execution - 1},
    {"weir/promisegraph.js", text_promisegraph, sizeof text_promisegraph - 1}, {"weir/withdrawable.js", text_withdrawable, sizeof text_withdrawable - 1},
    {"weir/host.js", text_host, sizeof text_host - 1}, {"weir/index.js", text_index, sizeof text_index - 1},
    {"weir/sandbox.js", text_sandbox, sizeof text_sandbox - 1}, {"weir/schema.js", text_schema, sizeof text_schema - 1},
    {"weir/stateful.js", text_stateful, sizeof text_stateful - 1}, {"weir/typed.js", text_typed, sizeof text_typed - 1},
    {"weir/workflow.js", text_workflow, sizeof text_workflow - 1}};

/* ---- Script declarations ---- */

typedef struct state {
    shape of, key; /* key: of a map */
    weir_buf begin; /* the initial value of a key, which is not stored */
    JSValue value; /* of the current row, if it is touched */
    bool touched;
} state;

typedef struct function {
    JSValue *rows, *fires; /* handlers, by input and by timer */
    shape *inputs, *outputs, key;
    state *states;
    uint32_t input_count, output_count, state_count, timer_count;
    int32_t main; /* the state that handlers get; -1: none */
    bool awaits; /* it has endpoints or is a workflow, so its handlers can be async */
    enum { ROW, WHETHER, COLUMNS } gives; /* as in function.js. WHETHER: the row is emitted if the result is true */
    bool keyed, emits;
    JSValue context, declared;
    weir_buf scratch;
} function;

const weir_function *weir_functions;
weir_bytes weir_manifest;
static function *functions;
static JSValue reason_of, end_round, explain, columns_of, configure, manifest; /* of sandbox.js */
static char trouble[WEIR_MAX_TEXT_BYTES];

/* The current call, for the functions that a script calls. */
static weir_ctx *now;
static function *here;
static uint64_t calls;

/* Takes the pending exception. Its text is valid until the next one. `declared` locates a function whose result was invalid. */
static weir_bytes take_trouble(JSValueConst declared) {
    JSValue arguments[] = {JS_GetException(js), declared};
    JSValue text = JS_IsFunction(js, reason_of) ? JS_Call(js, reason_of, JS_UNDEFINED, 2, arguments) : JS_UNDEFINED;
    if (!JS_IsString(text)) { /* for example, out of memory */
        JS_FreeValue(js, text);
        JS_FreeValue(js, JS_GetException(js));
        text = JS_ToString(js, arguments[0]);
    }
    JS_FreeValue(js, arguments[0]);
    size_t n = 0;
    const char *p = JS_IsException(text) ? NULL : JS_ToCStringLen(js, &n, text);
    if (n > sizeof trouble - 1) n = sizeof trouble - 1;
    while (p && n && (p[n] & 0xc0) == 0x80) n--; /* do not split a character */
    if (p) memcpy(trouble, p, n);
    else n = strlen(strcpy(trouble, "out of memory: raise the operator's memory_mib"));
    trouble[n] = 0;
    if (p) JS_FreeCString(js, p);
    else JS_FreeValue(js, JS_GetException(js));
    JS_FreeValue(js, text);
    return weirp_span(trouble, (uint32_t)n);
}

/* Throws an exception that explains why a value could not be written, unless one is pending. */
static JSValue refuse(const shape *s, JSValueConst v) {
    JSValue e = JS_GetException(js), arguments[] = {s->type, v};
    if (!JS_IsUninitialized(e) && !JS_IsNull(e)) return JS_Throw(js, e);
    return JS_Call(js, explain, JS_UNDEFINED, 2, arguments);
}

/* ---- Promises ---- */

/* Rejected promises without a handler, counted since the last call of a script's handler began. */
static uint32_t unhandled;
static JSValue rejected = JS_UNDEFINED, rejection = JS_UNDEFINED; /* one of them, and its reason */

static bool suspended; /* a request of that call has no response, so the host discards the call's effects */

static void forget_rejection(void) {
    JS_FreeValue(js, rejected);
    JS_FreeValue(js, rejection);
    rejected = rejection = JS_UNDEFINED;
}

static void track_rejection(JSContext *ctx, JSValueConst promise, JSValueConst reason, JS_BOOL handled, void *opaque) {
    (void)opaque;
    if (JS_IsError(ctx, reason)) { /* a workflow's cancellation reaches all branches, and only the handler must catch it */
        JSAtom mark = JS_NewAtom(ctx, "endsBranch");
        int ends_branch = JS_HasProperty(ctx, reason, mark);
        JS_FreeAtom(ctx, mark);
        if (ends_branch > 0) return;
    }
    if (handled) {
        if (unhandled) unhandled--;
        if (JS_IsObject(rejected) && JS_VALUE_GET_PTR(rejected) == JS_VALUE_GET_PTR(promise)) forget_rejection();
        return;
    }
    unhandled++;
    if (JS_IsUndefined(rejected)) rejected = JS_DupValue(ctx, promise), rejection = JS_DupValue(ctx, reason);
}

/* Delivers responses or a completion (see deliver in endpoint.js). Its result is like that of JS_ExecutePendingJob. */
static int deliver_responses(void) {
    JSValue delivered = JS_Call(js, end_round, JS_UNDEFINED, 0, NULL);
    return JS_IsException(delivered) ? -1 : JS_ToBool(js, delivered);
}

/* Calls a script's handler and then the promise callbacks that it has queued, so that their effects belong to the same row.
 * An unhandled rejection fails the call like an exception. */
static JSValue call_handler(JSValueConst handler, int count, JSValueConst *arguments) {
    unhandled = 0;
    suspended = false;
    forget_rejection();
    JSValue answer = JS_Call(js, handler, JS_UNDEFINED, count, arguments);
    bool failed = JS_IsException(answer);
    JSValue error = failed ? JS_GetException(js) : JS_UNDEFINED;
    JSContext *other;
    for (int ran; (ran = JS_ExecutePendingJob(JS_GetRuntime(js), &other)) || (now && here->awaits && (ran = deliver_responses()));) {
        if (ran > 0) continue;
        if (failed) JS_FreeValue(js, JS_GetException(js));
        else failed = true, error = JS_GetException(js);
    }
    bool promised = !failed && JS_IsObject(answer) && (int)JS_PromiseState(js, answer) >= 0;
    if (promised && here->awaits) {
        JSValue promise = answer;
        int how = JS_PromiseState(js, promise);
        answer = JS_PromiseResult(js, promise);
        JS_FreeValue(js, promise);
        promised = false;
        if (how == JS_PROMISE_REJECTED) return JS_Throw(js, answer);
        if (how == JS_PROMISE_PENDING)
            return suspended ? JS_UNDEFINED : JS_ThrowTypeError(js, "the handler awaits a promise that never settles; only endpoints and workflow steps can be awaited, and a promise, lock or limiter in a global variable does not survive an await (use the endpoint's concurrency option)");
    }
    if (!failed && !promised && !unhandled) return answer;
    JS_FreeValue(js, answer);
    if (failed) return JS_Throw(js, error);
    if (promised) return JS_ThrowTypeError(js, "the function is async, but handlers must be synchronous unless the function is a workflow() or declares an endpoint()");
    if (JS_IsUndefined(rejected)) return JS_ThrowTypeError(js, "unhandled promise rejection");
    return JS_Throw(js, JS_DupValue(js, rejection));
}

/* ---- Running ---- */

/* Returns the state object of the current row, which the state owns. Each row decodes its own, because whatever is not stored,
 * such as an undeclared property or an object's identity, must not depend on which rows share a call. */
static JSValue state_of(weir_ctx *c, function *f, uint32_t index) {
    state *s = &f->states[index];
    if (s->touched) return s->value;
    if (c->slot >= c->slots) return JS_ThrowTypeError(js, "broadcast rows have no key and cannot access keyed state");
    const weir_bytes *stored = weir_get(weir_bytes, c, index);
    s->value = stored ? struct_get(&s->of, *stored) : zero_of(&s->of);
    s->touched = !JS_IsException(s->value);
    return s->value;
}

/* Writes what a handler has changed. */
static bool state_keep(weir_ctx *c, function *f, uint32_t index) {
    state *s = &f->states[index];
    weir_buf *row = &f->scratch;
    row->n = 0;
    if (!nested_put(&s->of, s->value, row)) return refuse(&s->of, s->value), false;
    state_row_store(c, index, weir_buf_bytes(row), weir_buf_bytes(&s->begin));
    return true;
}

static void begin_call(weir_ctx *c, function *f) {
    now = c;
    here = f;
    if (!c->cause) calls++;
}

static bool answer_put(weir_ctx *c, function *f, JSValueConst answer, JSValueConst row) {
    const shape *out = f->outputs;
    if (f->gives == WHETHER) {
        int pass = JS_ToBool(js, answer);
        return pass >= 0 && (!pass || row_put(c, 0, out, row, NULL, 0) || (refuse(out, row), false));
    }
    if (missing(answer)) return true;
    if (!f->emits) return JS_ThrowTypeError(js, "the function returned a value but declares no output; add out: {...}"), false;
    return row_put(c, 0, out, answer, NULL, 0) || (refuse(out, answer), false);
}

static void run(weir_ctx *c, JSValueConst handler, bool fired) {
    function *f = weir_user(c);
    begin_call(c, f);
    JSValue arguments[3] = {fired ? time_from(c->time) : row_get(c->in, c->row, &f->inputs[c->input])}, answer = JS_UNDEFINED;
    int count = 1;
    if (f->keyed) arguments[count++] = f->main < 0 || c->slot >= c->slots ? JS_UNDEFINED : state_of(c, f, (uint32_t)f->main);
    arguments[count++] = f->context;
    bool done = !JS_IsException(arguments[0]) && !JS_IsException(arguments[1]);
    if (done) {
        answer = call_handler(handler, count, arguments);
        done = !JS_IsException(answer) && !c->failed && answer_put(c, f, answer, arguments[0]);
    }
    for (uint32_t i = 0; i < f->state_count; i++) {
        state *s = &f->states[i];
        if (!s->touched) continue;
        if (done) done = state_keep(c, f, i);
        s->touched = false;
        JS_FreeValue(js, s->value);
    }
    if (!done) {
        if (c->failed) JS_FreeValue(js, JS_GetException(js)); /* the failure already has a reason */
        else weir_fail_bytes(c, take_trouble(f->declared));
    }
    JS_FreeValue(js, answer);
    JS_FreeValue(js, arguments[0]);
    now = NULL;
}

static void on_row(weir_ctx *c) { run(c, ((function *)weir_user(c))->rows[c->input], false); }
static void on_fire(weir_ctx *c) { run(c, ((function *)weir_user(c))->fires[c->timer], true); }

/* ---- Columns ---- */

static void keep_bytes(JSRuntime *rt, void *opaque, void *p) { (void)rt, (void)opaque, (void)p; } /* the frame owns them */

/* Rows from..to of a column: a view of the frame where JavaScript has an array of that type, else an array. */
static JSValue column_from(const weir_col *k, const shape *s, uint32_t from, uint32_t to, JSValue *view) {
    static const struct { JSTypedArrayEnum type; uint8_t width; } arrays[16] = {
        [WEIR_INT8] = {JS_TYPED_ARRAY_INT8, 1}, [WEIR_INT16] = {JS_TYPED_ARRAY_INT16, 2}, [WEIR_INT32] = {JS_TYPED_ARRAY_INT32, 4},
        [WEIR_FLOAT32] = {JS_TYPED_ARRAY_FLOAT32, 4}, [WEIR_FLOAT64] = {JS_TYPED_ARRAY_FLOAT64, 8}, [WEIR_INT64] = {JS_TYPED_ARRAY_BIG_INT64, 8}};
    uint32_t n = to - from, width = arrays[s->kind].width;
    bool ms = s->kind == WEIR_TIMESTAMP || s->kind == WEIR_DATE32;
    if (!s->nullable && width && (s->kind != WEIR_INT64 || s->exact)) {
        *view = JS_NewArrayBuffer(js, (uint8_t *)(uintptr_t)(k->values + (size_t)from * width), (size_t)n * width, keep_bytes, NULL, 0);
        return array_over(JS_DupValue(js, *view), arrays[s->kind].type);
    }
    if (!s->nullable && (ms || s->kind == WEIR_INT64)) {
        double *copy = js_malloc(js, n * sizeof *copy + 1);
        if (!copy) return JS_EXCEPTION;
        for (uint32_t i = 0; i < n; i++) {
            int64_t v = s->kind == WEIR_DATE32 ? ((const int32_t *)(const void *)k->values)[from + i] : ((const int64_t *)(const void *)k->values)[from + i];
            if (s->kind == WEIR_INT64 && (v > MOST_EXACT || v < -MOST_EXACT)) return js_free(js, copy), integer_from(s, v);
            copy[i] = s->kind == WEIR_INT64 ? (double)v : s->kind == WEIR_DATE32 ? (double)(v * DAY_MS) : (double)v / 1000;
        }
        return array_over(JS_NewArrayBuffer(js, (uint8_t *)copy, n * sizeof *copy, free_bytes, NULL, 0), JS_TYPED_ARRAY_FLOAT64);
    }
    JSValue array = JS_NewArray(js);
    for (uint32_t i = 0; i < n; i++)
        if (!engine_push(js, array, column_get(k, from + i, s))) return JS_FreeValue(js, array), JS_EXCEPTION;
    return array;
}

/* A column that a handler returned. form is an index of ARRAYS in sandbox.js. */
typedef struct given {
    uint32_t form;
    JSValue array;
    const unsigned char *p;
} given;

static JSValue given_at(const given *g, uint32_t i) {
    switch (g->form) {
    case 0: return JS_GetPropertyUint32(js, g->array, i);
    case 1: return JS_NewFloat64(js, ((const double *)(const void *)g->p)[i]);
    case 2: return JS_NewFloat64(js, ((const float *)(const void *)g->p)[i]);
    case 3: return JS_NewInt32(js, ((const int32_t *)(const void *)g->p)[i]);
    case 4: return JS_NewInt32(js, ((const int16_t *)(const void *)g->p)[i]);
    case 5: return JS_NewInt32(js, ((const int8_t *)g->p)[i]);
    default: return JS_NewBigInt64(js, ((const int64_t *)(const void *)g->p)[i]);
    }
}

static bool columns_read(given *to, JSValueConst flat, uint32_t count) {
    for (uint32_t m = 0; m < count; m++) {
        JSValue form = JS_GetPropertyUint32(js, flat, 2 * m);
        to[m] = (given){.form = (uint32_t)JS_VALUE_GET_INT(form), .array = JS_GetPropertyUint32(js, flat, 2 * m + 1)};
        JS_FreeValue(js, to[m].array); /* flat holds it */
        if (!to[m].form) continue;
        size_t at, n, each, size;
        JSValue buffer = JS_GetTypedArrayBuffer(js, to[m].array, &at, &n, &each);
        uint8_t *p = JS_IsException(buffer) ? NULL : JS_GetArrayBuffer(js, &size, buffer);
        JS_FreeValue(js, buffer);
        if (!p) return false;
        to[m].p = p + at;
    }
    return true;
}

/* Writes row i of the returned columns. */
static void given_put(weir_ctx *c, function *f, const given *all, uint32_t i) {
    const shape *out = f->outputs;
    weir_row to = weir_emit(c, 0);
    for (uint32_t m = 0; m < out->count; m++) {
        JSValue v = given_at(&all[m], i);
        bool put = !JS_IsException(v) && cell_put(to, m, &out->kids[m], v);
        if (!put) {
            refuse(&out->kids[m], v);
            blame(out->names[m]);
            weir_fail_bytes(c, take_trouble(f->declared));
        }
        JS_FreeValue(js, v);
        if (!put) return;
    }
}

/* Runs a vectorized handler over rows from..to. If it throws, the range is bisected down to the failing row. Returns
 * false if the effects frame is full, in which case the host calls again for the rest. */
static bool run_columns(weir_ctx *c, function *f, uint32_t from, uint32_t to) {
    const shape *in = f->inputs;
    JSValue columns = JS_NewObject(js), flat = JS_EXCEPTION;
    given *all = js_mallocz(js, (f->outputs->count + 1) * sizeof *all); /* neither is on the stack, because bisection recurses */
    JSValue *views = js_mallocz(js, (in->count + 1) * sizeof *views);
    uint32_t m = 0, view_count = 0;
    bool done = all && views, room = true;
    for (; done && m < in->count; m++) {
        views[view_count] = JS_UNDEFINED;
        done = member_set(columns, in->names[m], column_from(&c->in->nodes[c->in->top[m]], &in->kids[m], from, to, &views[view_count]));
        if (!done) blame(in->names[m]);
        view_count += !JS_IsUndefined(views[view_count]);
    }
    if (done) {
        JSValue arguments[] = {columns, JS_NewInt64(js, to - from), f->context}, answer = call_handler(f->rows[0], 3, arguments);
        JSValue check[] = {answer, f->outputs->type, arguments[1]};
        if (!JS_IsException(answer)) flat = JS_Call(js, columns_of, JS_UNDEFINED, 3, check);
        done = !JS_IsException(flat) && columns_read(all, flat, f->outputs->count);
        JS_FreeValue(js, answer);
    }
    if (done) {
        for (uint32_t i = from; room && i < to; i++)
            if ((room = weir_next(c))) given_put(c, f, all, i - from);
    } else if (to - from == 1) {
        if ((room = weir_next(c))) weir_fail_bytes(c, take_trouble(f->declared));
    } else {
        JS_FreeValue(js, JS_GetException(js));
    }
    JS_FreeValue(js, flat);
    JS_FreeValue(js, columns);
    while (view_count) { /* views that a script has kept become empty */
        JS_DetachArrayBuffer(js, views[--view_count]);
        JS_FreeValue(js, views[view_count]);
    }
    js_free(js, views);
    js_free(js, all);
    if (done || to - from == 1) return room;
    uint32_t middle = from + (to - from) / 2;
    return run_columns(c, f, from, middle) && run_columns(c, f, middle, to);
}

static void on_columns(weir_ctx *c) {
    function *f = weir_user(c);
    begin_call(c, f);
    c->in = &c->ins[0];
    if (c->causes) run_columns(c, f, 0, c->causes);
    now = NULL;
}

/* ---- The functions that scripts call: Host of host.js, and more for sandbox.js ---- */

static bool in_call(void) {
    if (!now) JS_ThrowTypeError(js, "this is available only in a row or timer handler");
    return now != NULL;
}

static bool place(int32_t at, uint32_t count) {
    if (at < 0 || (uint32_t)at >= count) JS_ThrowTypeError(js, "this state, timer or output belongs to another function");
    return at >= 0 && (uint32_t)at < count;
}

static const char *const kinds[] = {"insert", "update_before", "update_after", "delete"};

#define HOST(name) static JSValue name(JSContext *ctx, JSValueConst self, int argc, JSValueConst *argv)
#define UNUSED (void)ctx, (void)self, (void)argc, (void)argv

static JSValue emit(JSContext *ctx, JSValueConst self, int argc, JSValueConst *argv, int output) {
    UNUSED;
    if (!in_call()) return JS_EXCEPTION;
    if (output < 0) return JS_ThrowTypeError(js, "the function declares no output; add out: {...}");
    if (!place(output, here->output_count)) return JS_EXCEPTION;
    int64_t time;
    uint32_t kind = 0;
    bool timed = false;
    if (argc > 1 && JS_IsObject(argv[1])) {
        JSValue at = JS_GetPropertyStr(js, argv[1], "at"), k = JS_GetPropertyStr(js, argv[1], "kind");
        timed = !missing(at);
        bool good = !timed || time_of(at, &time);
        const char *text = JS_IsString(k) ? JS_ToCString(js, k) : NULL;
        while (text && kind < 4 && strcmp(text, kinds[kind])) kind++;
        if (text) JS_FreeCString(js, text);
        JS_FreeValue(js, at);
        JS_FreeValue(js, k);
        if (!good) return JS_ThrowTypeError(js, "at: expected milliseconds since the epoch, as returned by Date.now()");
        if (kind == 4) return JS_ThrowTypeError(js, "kind: expected insert, update_before, update_after or delete");
    }
    const shape *s = &here->outputs[output];
    JSValueConst row = argc ? argv[0] : JS_UNDEFINED;
    if (row_put(now, (uint32_t)output, s, row, timed ? &time : NULL, kind)) return JS_UNDEFINED;
    /* A partly written row cannot be rolled back separately, so the current row or timer fails, even if the script
     * catches this. */
    refuse(s, row);
    JSValue why = JS_GetException(js);
    JS_Throw(js, JS_DupValue(js, why));
    weir_fail_bytes(now, take_trouble(here->declared));
    return JS_Throw(js, why);
}

HOST(do_emit) {
    UNUSED;
    int32_t output = -1;
    JS_ToInt32(js, &output, argv[0]);
    return JS_NewCFunctionMagic(js, emit, "emit", 2, JS_CFUNC_generic_magic, output);
}

HOST(do_fact) {
    UNUSED;
    int32_t what = 0;
    int64_t time;
    if (!in_call() || JS_ToInt32(js, &what, argv[0])) return JS_EXCEPTION;
    switch (what) {
    case 0: time = now->time; break;
    case 1: time = now->watermark; break;
    case 2: time = now->clock; break;
    case 3: return JS_NewUint32(js, now->attempt);
    case 4: { /* the key */
        if (now->slot >= now->slots) return JS_NULL;
        if (now->keys.columns == 1) return column_get(&now->keys.nodes[0], now->slot, here->key.kids);
        JSValue key = JS_NewArray(js);
        for (uint32_t i = 0; i < now->keys.columns; i++)
            if (!engine_push(js, key, column_get(&now->keys.nodes[i], now->slot, &here->key.kids[i]))) return JS_FreeValue(js, key), JS_EXCEPTION;
        return key;
    }
    default: return JS_NewString(js, kinds[weir_kind(now) & 3]);
    }
    return time == WEIR_NO_TIME || time == INT64_MAX ? JS_NULL : time_from(time);
}

HOST(do_random) {
    UNUSED;
    uint64_t bits;
    if (now) bits = weir_random(now);
    else if (__wasi_random_get((uint8_t *)&bits, sizeof bits)) return JS_ThrowInternalError(js, "random numbers are not available");
    return JS_NewFloat64(js, (double)(bits >> 11) * 0x1p-53);
}

/* Returns an ArrayBuffer of cryptographically secure random bytes. */
HOST(do_entropy) {
    UNUSED;
    static uint8_t bytes[65536];
    uint32_t size;
    if (JS_ToUint32(js, &size, argv[0])) return JS_EXCEPTION;
    if (size > sizeof bytes) return JS_ThrowRangeError(js, "cannot generate %u random bytes at once; the limit is %zu", size, sizeof bytes);
    if (__wasi_random_get(bytes, size)) return JS_ThrowInternalError(js, "random numbers are not available");
    return JS_NewArrayBufferCopy(js, bytes, size);
}

HOST(do_timer) {
    UNUSED;
    int32_t timer;
    int64_t time;
    if (!in_call() || JS_ToInt32(js, &timer, argv[0]) || !place(timer, here->timer_count)) return JS_EXCEPTION;
    if (!time_of(argv[1], &time)) return JS_ThrowTypeError(js, "a timer's time must be in milliseconds since the epoch, as returned by Date.now()");
    if (JS_ToBool(js, argv[2])) weir_timer_set(now, (uint32_t)timer, time);
    else weir_timer_delete(now, (uint32_t)timer, time);
    return JS_UNDEFINED;
}

/* Returns the state that a call refers to, or NULL with an exception. */
static state *state_at(JSValueConst v, uint32_t *index) {
    int32_t i;
    if (!in_call() || JS_ToInt32(js, &i, v) || !place(i, here->state_count)) return NULL;
    *index = (uint32_t)i;
    return &here->states[i];
}

HOST(do_value) {
    UNUSED;
    uint32_t i;
    return state_at(argv[0], &i) ? JS_DupValue(js, state_of(now, here, i)) : JS_EXCEPTION;
}

static JSValue hosted_value(const shape *s, weir_bytes value) {
    if (s->kind == WEIR_STRUCT) return struct_get(s, value);
    uint32_t id, wire;
    return weir_take_tag(&value, &id, &wire) && id == 1 ? state_get(s, wire, &value) : unreadable();
}

/* Writes a value as a row. A struct is a row itself, and any other value is field 1 of one. */
static bool hosted_put(const shape *s, JSValueConst v, weir_buf *to) {
    to->n = 0;
    if (s->kind == WEIR_STRUCT) return nested_put(s, v, to);
    weir_put_tag(to, 1, weirp_wire(s->kind));
    return !missing(v) && state_put(s, v, to);
}

HOST(do_get) {
    UNUSED;
    uint32_t i;
    state *s = state_at(argv[0], &i);
    weir_mapkey k;
    weir_bytes value;
    if (!s) return JS_EXCEPTION;
    if (!mapkey_of(&s->key, argv[1], &k)) return refuse(&s->key, argv[1]);
    weir_mark mark = weir_keep_mark(now); /* a workflow can read any number of values in one call */
    JSValue v = weir_map_get(now, i, &k, &value) ? hosted_value(&s->of, value) : JS_UNDEFINED;
    weir_keep_rewind(now, mark);
    return v;
}

HOST(do_put) {
    UNUSED;
    uint32_t i;
    state *s = state_at(argv[0], &i);
    weir_mapkey k;
    if (!s) return JS_EXCEPTION;
    if (!mapkey_of(&s->key, argv[1], &k)) return refuse(&s->key, argv[1]);
    if (JS_IsUndefined(argv[2])) return weir_map_delete(now, i, &k), JS_UNDEFINED;
    if (!hosted_put(&s->of, argv[2], &here->scratch)) return refuse(&s->of, argv[2]);
    weir_map_put(now, i, &k, weir_buf_bytes(&here->scratch));
    return JS_UNDEFINED;
}

HOST(do_append) {
    UNUSED;
    uint32_t i;
    state *s = state_at(argv[0], &i);
    if (!s) return JS_EXCEPTION;
    if (!hosted_put(&s->of, argv[1], &here->scratch)) return refuse(&s->of, argv[1]);
    weir_list_append(now, i, weir_buf_bytes(&here->scratch));
    return JS_UNDEFINED;
}

HOST(do_clear) {
    UNUSED;
    uint32_t i;
    if (!state_at(argv[0], &i)) return JS_EXCEPTION;
    weir_hosted_clear(now, i);
    return JS_UNDEFINED;
}

/* An iterator over a map's entries, or a list's elements, page by page. */
static JSClassID scan_class;
typedef struct scan {
    weir_scan pages;
    uint64_t call;
    const state *of;
} scan;

static void scan_free(JSRuntime *rt, JSValue v) {
    scan *s = JS_GetOpaque(v, scan_class);
    if (!s) return;
    weir_scan_end(&s->pages);
    js_free_rt(rt, s);
}

HOST(do_scan) {
    UNUSED;
    uint32_t i;
    state *of = state_at(argv[0], &i);
    JSValue v = of ? JS_NewObjectClass(js, (int)scan_class) : JS_EXCEPTION;
    scan *s = JS_IsException(v) ? NULL : js_mallocz(js, sizeof *s);
    if (!s) return JS_FreeValue(js, v), JS_EXCEPTION;
    *s = (scan){weir_scan_begin(now, i), calls, of};
    JS_SetOpaque(v, s);
    return v;
}

HOST(scan_next) {
    UNUSED;
    scan *s = JS_GetOpaque2(js, self, scan_class);
    if (!s || !in_call()) return JS_EXCEPTION;
    if (s->call != calls) return JS_ThrowTypeError(js, "a state iterator is valid only while its row is being processed");
    bool more = weir_scan_next(&s->pages);
    JSValue v = more ? hosted_value(&s->of->of, s->pages.value) : JS_UNDEFINED;
    if (more && s->of->key.kind && !JS_IsException(v)) {
        JSValue entry = JS_NewArray(js);
        bool whole = engine_push(js, entry, mapkey_from(&s->of->key, s->pages.key)) && engine_push(js, entry, v);
        if (!whole) JS_FreeValue(js, entry);
        v = whole ? entry : JS_EXCEPTION;
    }
    return JS_IsException(v) ? v : engine_new_step(js, v, !more);
}

HOST(do_log) {
    UNUSED;
    int32_t level = WEIR_LOG_INFO;
    scalar x = {.text = NULL};
    JS_ToInt32(js, &level, argv[0]);
    if (text_of(argv[1], &x)) weir_log_bytes((uint32_t)level, x.b);
    scalar_end(&x);
    return JS_UNDEFINED;
}

HOST(do_metric) {
    UNUSED;
    int32_t kind;
    double v;
    if (JS_ToInt32(js, &kind, argv[0]) || JS_ToFloat64(js, &v, argv[2])) return JS_EXCEPTION;
    const char *name = JS_ToCString(js, argv[1]);
    if (!name) return JS_EXCEPTION;
    weirp_import_metric((uint32_t)kind, name, weir_text(name).n, v);
    JS_FreeCString(js, name);
    return JS_UNDEFINED;
}

/* Issues a request to an endpoint, or a workflow's request. Returns its response, or undefined if that has not arrived. */
HOST(do_request) {
    UNUSED;
    scalar x;
    if (!in_call()) return JS_EXCEPTION;
    if (!bytes_of(argv[0], &x)) return JS_ThrowTypeError(js, "expected a Uint8Array");
    int64_t size = request_issue(now, x.b);
    if (size < 0) return suspended = true, JS_UNDEFINED;
    char *p = js_malloc(js, (size_t)size);
    if (!p) return JS_EXCEPTION;
    response_read(now, p, (uint32_t)size);
    return array_over(JS_NewArrayBuffer(js, (uint8_t *)p, (size_t)size, free_bytes, NULL, 0), JS_TYPED_ARRAY_UINT8);
}

HOST(do_predict) {
    UNUSED;
    scalar x;
    if (!in_call()) return JS_EXCEPTION;
    if (!bytes_of(argv[0], &x)) return JS_ThrowTypeError(js, "expected a Uint8Array");
    weir_bytes response = weirp_predict(x.b);
    return response.n ? bytes_from(response.p, response.n) : JS_ThrowOutOfMemory(js);
}

/* Implements predictNumbers of Host in host.js. */
HOST(do_predict_numbers) {
    UNUSED;
    enum { FLOATS = 1, INTEGERS = 2 };
    scalar name;
    uint32_t count;
    if (!in_call()) return JS_EXCEPTION;
    const JSValue *features = engine_elements(argv[1], &count);
    if (!features || !bytes_of(argv[0], &name)) return JS_UNDEFINED;
    weir_buf *request = &here->scratch;
    request->n = 0;
    weir_put(request, (uint32_t[]){1, count}, 8);
    for (uint32_t i = 0; i < count; i++) {
        if (!JS_IsNumber(features[i])) return JS_UNDEFINED;
        double x = JS_VALUE_GET_TAG(features[i]) == JS_TAG_INT ? JS_VALUE_GET_INT(features[i]) : JS_VALUE_GET_FLOAT64(features[i]);
        weir_put(request, &x, sizeof x);
    }
    weir_put(request, &name.b.n, sizeof name.b.n);
    weir_put(request, name.b.p, name.b.n);
    weir_bytes response = request->failed ? weir_lit("") : weirp_predict(weir_buf_bytes(request));
    if (!response.n) return JS_ThrowOutOfMemory(js);
    if (*response.p != FLOATS && *response.p != INTEGERS) return bytes_from(response.p, response.n);
    JSValue values = JS_NewArray(js);
    for (uint32_t at = 8; !JS_IsException(values) && at < response.n; at += sizeof(double)) {
        double x;
        memcpy(&x, response.p + at, sizeof x);
        if (!engine_push(js, values, JS_NewFloat64(js, x))) return JS_FreeValue(js, values), JS_EXCEPTION;
    }
    return values;
}

/* Starts a step of a workflow. Unlike do_request, this and do_next create no intermediate arrays, which are expensive. */
HOST(do_issue) {
    if (!JS_IsString(argv[0])) return do_request(ctx, self, argc, argv);
    size_t size;
    const char *text = in_call() ? JS_ToCStringLen(js, &size, argv[0]) : NULL;
    if (!text) return JS_EXCEPTION;
    if (request_issue(now, (weir_bytes){text, (uint32_t)size}) < 0) suspended = true;
    JS_FreeCString(js, text);
    return JS_UNDEFINED;
}

/* Returns the head of the next completion with its body as a property, or undefined if the handler is suspended. */
HOST(do_next) {
    UNUSED;
    if (!in_call()) return JS_EXCEPTION;
    int64_t size = request_issue(now, weir_lit(WEIRP_NEXT));
    if (size < 0) return suspended = true, JS_UNDEFINED;
    char *line = js_malloc(js, (size_t)size);
    if (!line) return JS_EXCEPTION;
    response_read(now, line, (uint32_t)size);
    char *end = memchr(line, '\n', (size_t)size);
    if (!end) return js_free(js, line), JS_ThrowTypeError(js, "invalid completion");
    *end = 0;
    JSValue head = JS_ParseJSON(js, line, (size_t)(end - line), "completion");
    JSValue body = JS_IsException(head) ? JS_EXCEPTION : bytes_from(end + 1, (size_t)(line + size - end - 1));
    js_free(js, line);
    if (JS_IsException(body) || JS_DefinePropertyValueStr(js, head, "body", body, JS_PROP_C_W_E) < 0) return JS_FreeValue(js, head), JS_EXCEPTION;
    return head;
}

HOST(do_settled_at) {
    UNUSED;
    return JS_NewInt64(js, engine_settled_at(argv[0]));
}

HOST(do_dependents) {
    UNUSED;
    return engine_dependents(js, argv[0]);
}

HOST(do_encode) {
    UNUSED;
    scalar x = {.text = NULL};
    JSValue v = text_of(argv[0], &x) ? bytes_from(x.b.p, x.b.n) : JS_EXCEPTION;
    scalar_end(&x);
    return v;
}

HOST(do_decode) {
    UNUSED;
    scalar x;
    return bytes_of(argv[0], &x) ? JS_NewStringLen(js, x.b.p, x.b.n) : JS_ThrowTypeError(js, "expected a Uint8Array");
}

/* ---- Modules ---- */

static char *module_name(JSContext *ctx, const char *from, const char *name, void *opaque) {
    (void)from, (void)opaque;
    if (!strcmp(name, "weir")) return js_strdup(ctx, "weir/index.js");
    if (strncmp(name, "./", 2)) return js_strdup(ctx, name);
    char *whole = js_malloc(ctx, strlen(name) + 4);
    return whole ? strcat(strcpy(whole, "weir"), name + 1) : NULL;
}

static JSValue compile(const char *name, const char *text, size_t n) {
    return JS_Eval(js, text, n, name, JS_EVAL_TYPE_MODULE | JS_EVAL_FLAG_COMPILE_ONLY);
}

static JSModuleDef *module_load(JSContext *ctx, const char *name, void *opaque) {
    (void)opaque;
    for (uint32_t i = 0; i < sizeof files / sizeof *files; i++) {
        if (strcmp(name, files[i].name)) continue;
        JSValue module = compile(name, files[i].text, files[i].n);
        if (JS_IsException(module)) return NULL;
        JS_FreeValue(ctx, module); /* the context holds it */
        return JS_VALUE_GET_PTR(module);
    }
    JS_ThrowReferenceError(ctx, "module \"%s\" is not available in the sandbox", name);
    return NULL;
}

/* Runs a module and returns its exports. */
static JSValue module_run(const char *name, const char *text, size_t n) {
    JSValue module = compile(name, text, n);
    if (JS_IsException(module)) return module;
    JSModuleDef *m = JS_VALUE_GET_PTR(module);
    JSValue promise = JS_EvalFunction(js, module);
    JSContext *other;
    while (JS_ExecutePendingJob(JS_GetRuntime(js), &other) > 0) {}
    if (JS_IsException(promise)) return promise;
    int how = JS_PromiseState(js, promise);
    if (how == JS_PROMISE_REJECTED) JS_Throw(js, JS_PromiseResult(js, promise));
    else if (how == JS_PROMISE_PENDING) JS_ThrowTypeError(js, "a top-level await never completed: the sandbox has no I/O or timeouts");
    JS_FreeValue(js, promise);
    return how == JS_PROMISE_FULFILLED ? JS_GetModuleNamespace(js, m) : JS_EXCEPTION;
}

#include "sourcemap.h"

HOST(do_run) {
    UNUSED;
    scalar x;
    if (!bytes_of(argv[0], &x)) return JS_EXCEPTION;
    char *text = js_strndup(js, x.b.p, x.b.n); /* it must be null-terminated */
    JSValue exports = text ? module_run(CODE_FILE, text, x.b.n) : JS_EXCEPTION;
    js_free(js, text);
    return exports;
}

static const JSCFunctionListEntry host_functions[] = {
    JS_CFUNC_DEF("emit", 1, do_emit), JS_CFUNC_DEF("fact", 1, do_fact), JS_CFUNC_DEF("random", 0, do_random), JS_CFUNC_DEF("entropy", 1, do_entropy),
    JS_CFUNC_DEF("timer", 3, do_timer),
    JS_CFUNC_DEF("value", 1, do_value), JS_CFUNC_DEF("get", 2, do_get), JS_CFUNC_DEF("put", 3, do_put), JS_CFUNC_DEF("append", 2, do_append),
    JS_CFUNC_DEF("clear", 1, do_clear), JS_CFUNC_DEF("scan", 1, do_scan), JS_CFUNC_DEF("log", 2, do_log), JS_CFUNC_DEF("metric", 3, do_metric),
    JS_CFUNC_DEF("encode", 1, do_encode), JS_CFUNC_DEF("decode", 1, do_decode), JS_CFUNC_DEF("run", 1, do_run),
    JS_CFUNC_DEF("request", 1, do_request), JS_CFUNC_DEF("issue", 1, do_issue), JS_CFUNC_DEF("next", 0, do_next),
    JS_CFUNC_DEF("predict", 1, do_predict), JS_CFUNC_DEF("predictNumbers", 2, do_predict_numbers),
    JS_CFUNC_DEF("sourceMap", 2, do_source_map), JS_CFUNC_DEF("sourceLine", 2, do_source_line),
    JS_OBJECT_DEF("native", native_functions, sizeof native_functions / sizeof *native_functions, 0),
    JS_CFUNC_DEF("settledAt", 1, do_settled_at), JS_CFUNC_DEF("dependents", 1, do_dependents)};

/* ---- Loading a script ---- */

static bool start(void) {
    JSRuntime *rt = engine_new_runtime();
    js = rt ? JS_NewContext(rt) : NULL;
    if (!js) return false;
    JS_SetMaxStackSize(rt, 128 << 10); /* before the host aborts the call, because its own stack grows faster */
    JS_SetHostPromiseRejectionTracker(rt, track_rejection, NULL);
    JS_SetModuleLoaderFunc(rt, module_name, module_load, NULL);
    static const JSClassDef scans = {.class_name = "Scan", .finalizer = scan_free};
    JS_NewClassID(&scan_class);
    if (JS_NewClass(rt, scan_class, &scans)) return false;
    JSValue proto = engine_new_iterator(js);
    JS_SetPropertyStr(js, proto, "next", JS_NewCFunction(js, scan_next, "next", 0));
    JS_SetClassProto(js, scan_class, proto);
    return true;
}

/* QuickJS reads the clock when it starts. If that happened in weir_open, the memory image of every script would expire. */
__attribute__((constructor)) static void initialize(void) {
    if (!start()) js = NULL;
}

static JSValue assets_of(const weir_open_info *o) {
    JSValue assets = JS_NewObject(js);
    for (uint32_t i = 0; i < weirp_sections(o->weirp_container); i++) {
        weirp_section s = weirp_section_at(o->weirp_container, i);
        if (s.id != WEIR_OPEN_ASSET || s.n < 4) continue;
        uint64_t n = weirp_u32(s.p), at = weirp_align8(4 + n);
        if (at > s.n) continue;
        JSAtom name = JS_NewAtomLen(js, (const char *)s.p + 4, (size_t)n);
        bool set = member_set(assets, name, bytes_from(s.p + at, (size_t)(s.n - at)));
        JS_FreeAtom(js, name);
        if (!set) return JS_FreeValue(js, assets), JS_EXCEPTION;
    }
    return assets;
}

/* Returns a member's string, which lives as long as the instance, or NULL if it is missing or empty. */
static const char *text_at(JSValueConst o, const char *name) {
    JSValue v = JS_GetPropertyStr(js, o, name);
    const char *text = JS_IsString(v) ? JS_ToCString(js, v) : NULL;
    JS_FreeValue(js, v);
    return text && *text ? text : NULL;
}

/* Starts to read a list. Returns its length, and allocates that many items and a terminator. */
static uint32_t list_at(JSValueConst o, const char *name, JSValue *list, size_t size, void *items) {
    *list = JS_GetPropertyStr(js, o, name);
    uint32_t n = (uint32_t)int_at(*list, "length");
    *(void **)items = js_mallocz(js, (n + 1) * size);
    return *(void **)items ? n : 0;
}

static bool shape_at(shape *s, JSValueConst o, const char *name) {
    JSValue type = JS_GetPropertyStr(js, o, name);
    bool read = !JS_IsObject(type) || shape_read(s, type);
    JS_FreeValue(js, type);
    return read;
}

/* Reads the result of describe() in sandbox.js. */
static bool function_read(weir_function *d, function *f, JSValueConst o) {
    JSValue list;
    weir_input *in;
    weir_output *out;
    weir_state *held;
    weir_timer *timer;
    d->name = text_at(o, "name");
    d->type = text_at(o, "type");
    d->requires_ = text_at(o, "requires");
    f->gives = (unsigned)int_at(o, "gives");
    f->emits = int_at(o, "emits");
    f->awaits = int_at(o, "awaits");
    f->context = JS_GetPropertyStr(js, o, "context");
    f->declared = JS_GetPropertyStr(js, o, "declared");
    f->main = -1;
    bool read = shape_at(&f->key, o, "key");
    f->keyed = f->key.kind;

    f->input_count = list_at(o, "inputs", &list, sizeof *in, &in);
    f->inputs = js_mallocz(js, (f->input_count + 1) * sizeof *f->inputs);
    f->rows = js_mallocz(js, (f->input_count + 1) * sizeof *f->rows);
    for (uint32_t i = 0; read && i < f->input_count; i++) {
        JSValue e = JS_GetPropertyUint32(js, list, i);
        in[i] = (weir_input){.name = text_at(e, "name"), .columns = text_at(e, "columns"), .key = text_at(e, "key"), .broadcast = int_at(e, "broadcast")};
        f->rows[i] = JS_GetPropertyStr(js, e, "handle");
        read = shape_at(&f->inputs[i], e, "type");
        JS_FreeValue(js, e);
    }
    JS_FreeValue(js, list);

    f->output_count = list_at(o, "outputs", &list, sizeof *out, &out);
    f->outputs = js_mallocz(js, (f->output_count + 1) * sizeof *f->outputs);
    for (uint32_t i = 0; read && i < f->output_count; i++) {
        JSValue e = JS_GetPropertyUint32(js, list, i);
        out[i] = (weir_output){.name = text_at(e, "name"), .columns = text_at(e, "columns")};
        read = shape_at(&f->outputs[i], e, "type");
        JS_FreeValue(js, e);
    }
    JS_FreeValue(js, list);

    f->state_count = list_at(o, "states", &list, sizeof *held, &held);
    f->states = js_mallocz(js, (f->state_count + 1) * sizeof *f->states);
    for (uint32_t i = 0; read && i < f->state_count; i++) {
        JSValue e = JS_GetPropertyUint32(js, list, i);
        state *s = &f->states[i];
        held[i] = (weir_state){.name = text_at(e, "name"), .kind = text_at(e, "kind"), .value = text_at(e, "value"), .key = text_at(e, "key"),
                               .max_bytes = (uint32_t)int_at(e, "maxBytes"), .broadcast = int_at(e, "shared")};
        bool framed = !strcmp(held[i].kind, "value");
        held[i].form = framed ? "framed" : "hosted";
        if (framed && !strcmp(held[i].name, "state")) f->main = (int32_t)i;
        read = shape_at(&s->of, e, "type") && shape_at(&s->key, e, "keyType");
        if (read && framed) {
            JSValue first = zero_of(&s->of);
            read = nested_put(&s->of, first, &s->begin);
            JS_FreeValue(js, first);
        }
        JS_FreeValue(js, e);
    }
    JS_FreeValue(js, list);

    f->timer_count = list_at(o, "timers", &list, sizeof *timer, &timer);
    f->fires = js_mallocz(js, (f->timer_count + 1) * sizeof *f->fires);
    for (uint32_t i = 0; read && i < f->timer_count; i++) {
        JSValue e = JS_GetPropertyUint32(js, list, i);
        timer[i] = (weir_timer){.name = text_at(e, "name"), .kind = int_at(e, "event") ? WEIR_EVENT_TIME : WEIR_PROCESSING_TIME};
        f->fires[i] = JS_GetPropertyStr(js, e, "handle");
        JS_FreeValue(js, e);
    }
    JS_FreeValue(js, list);

    d->inputs = in, d->outputs = out, d->state = held, d->timers = timer;
    if (f->gives == COLUMNS) d->batch = on_columns;
    else d->row = on_row, d->fire = on_fire;
    return read;
}

static const char *on_open(weir_open_info *o) {
    int32_t i = (int32_t)(o->function - weir_functions);
    JSValue arguments[] = {JS_NewInt32(js, i), JS_NewStringLen(js, o->config.p, o->config.n)};
    JSValue ready = call_handler(configure, 2, arguments);
    JS_FreeValue(js, arguments[1]);
    if (JS_IsException(ready)) return take_trouble(functions[i].declared).p;
    o->user = &functions[i];
    return NULL;
}

/* The manifest is built on demand. */
static const char *describe(const weir_open_info *o) {
    if (weir_manifest.p || weirp_u16(o->weirp_container + 8) != WEIR_KIND_DESCRIBE) return NULL;
    JSValue text = JS_Call(js, manifest, JS_UNDEFINED, 0, NULL);
    size_t n = 0;
    weir_manifest.p = JS_IsException(text) ? NULL : JS_ToCStringLen(js, &n, text);
    weir_manifest.n = (uint32_t)n;
    return weir_manifest.p ? NULL : take_trouble(JS_UNDEFINED).p;
}

const char *weir_load(const weir_open_info *o) {
    static bool loaded;
    if (loaded) return describe(o); /* an instance has one script */
    if (!js) return "QuickJS failed to start";
    JSValue sandbox = module_run("weir/sandbox.js", text_sandbox, sizeof text_sandbox - 1);
    if (JS_IsException(sandbox)) return take_trouble(JS_UNDEFINED).p;
    static const struct { const char *name; JSValue *to; } wanted[] = {
        {"reason", &reason_of}, {"explain", &explain}, {"columnsOf", &columns_of}, {"configure", &configure}, {"manifest", &manifest},
        {"entriesOf", &entries_of}, {"mapFrom", &map_from}, {"endRound", &end_round}};
    for (uint32_t i = 0; i < sizeof wanted / sizeof *wanted; i++) *wanted[i].to = JS_GetPropertyStr(js, sandbox, wanted[i].name);
    JSValue host = JS_NewObject(js), assets = assets_of(o), arguments[] = {host, assets};
    JS_SetPropertyFunctionList(js, host, host_functions, sizeof host_functions / sizeof *host_functions);
    JSValue load = JS_GetPropertyStr(js, sandbox, "load"), all = JS_IsException(assets) ? assets : JS_Call(js, load, JS_UNDEFINED, 2, arguments);
    if (JS_IsException(all)) return take_trouble(JS_UNDEFINED).p;
    uint32_t n = (uint32_t)int_at(all, "length");
    weir_function *declared = js_mallocz(js, (n + 1) * sizeof *declared);
    functions = js_mallocz(js, (n + 1) * sizeof *functions);
    for (uint32_t i = 0; i < n; i++) {
        JSValue f = JS_GetPropertyUint32(js, all, i);
        if (!declared || !functions || !function_read(&declared[i], &functions[i], f)) return take_trouble(JS_UNDEFINED).p;
        declared[i].open = on_open;
        JS_FreeValue(js, f);
    }
    JS_FreeValue(js, all);
    JS_FreeValue(js, load);
    JS_FreeValue(js, assets);
    JS_FreeValue(js, sandbox);
    weir_functions = declared;
    loaded = true;
    JS_RunGC(JS_GetRuntime(js)); /* keeps the script's garbage out of the image */
    return describe(o);
}
