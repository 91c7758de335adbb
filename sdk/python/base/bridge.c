/* Python functions: CPython on weir.h. One module serves every script. A script is an asset. When the host describes
 * or opens a function, the interpreter starts, _sandbox.py imports the script and describes its functions, and the
 * host clones the warm instance. Rows become instances of the script's own classes here, without running Python code. */
#define WEIR_LATE
#define WEIR_IMPLEMENTATION
#include "value.h"
#include "internal/pycore_frame.h"
#include "internal/pycore_pystate.h"
#include <wasi/api.h>

/* ---- Script declarations ---- */

enum argument_kind { GIVEN, ROW, STATE, FIRED, KIND }; /* as in _function.py */

typedef struct handler {
    PyObject *call;
    uint32_t count;
    struct argument { uint32_t kind, index; PyObject *given; } *arguments;
    PyObject **stack; /* call arguments; Python reserves [0] */
    enum { NOTHING, ONE, MANY, WHETHER, COLUMNS } gives; /* WHETHER: the row is emitted if the result is true */
} handler;

typedef struct state {
    shape of, key; /* key: of a map */
    bool hosted;
    weir_buf begin;   /* the initial value of a key, which is not stored */
    PyObject *take_cleared; /* of _defaults.py, if the defaults can vary: begin then has no meaning */
    PyObject **slots; /* values of this call */
    uint32_t cap;
} state;

typedef struct function {
    handler *rows, *fires; /* by input, by timer */
    shape *inputs, *outputs, key;
    state *states;
    uint32_t state_count;
    weir_buf scratch;
} function;

const weir_function *weir_functions;
weir_bytes weir_manifest;
static function *functions;
static PyObject *reason_of; /* of _sandbox.py */
static PyObject *loading, *unseeded, *call_seed, *reseed; /* of _entropy.py */
static char trouble[WEIR_MAX_TEXT_BYTES];

/* The current call, for the functions that a script calls. */
static weir_ctx *now;
static function *here;
static uint64_t calls;

/* Takes the pending exception, if any. Its text is valid until the next one. If the traceback has no line of the
 * script, the text names the handler, because its result was invalid. */
static weir_bytes take_trouble(PyObject *call) {
    PyObject *type, *v, *trace, *text = NULL;
    PyErr_Fetch(&type, &v, &trace);
    if (!type) return weir_text("the function failed without raising an exception");
    PyErr_NormalizeException(&type, &v, &trace);
    if (trace) PyException_SetTraceback(v, trace);
    if (reason_of) text = PyObject_CallFunctionObjArgs(reason_of, v, call ? call : Py_None, NULL);
    if (!text) { /* for example, out of memory */
        PyErr_Clear();
        text = PyObject_Str(v);
    }
    Py_ssize_t n = 0;
    const char *p = text ? PyUnicode_AsUTF8AndSize(text, &n) : NULL;
    if (!p) p = ((PyTypeObject *)type)->tp_name, n = (Py_ssize_t)strlen(p);
    if (n > (Py_ssize_t)sizeof trouble - 1) n = sizeof trouble - 1;
    while (n && (p[n] & 0xc0) == 0x80) n--; /* do not split a character */
    memcpy(trouble, p, (size_t)n);
    trouble[n] = 0;
    Py_XDECREF(text);
    Py_XDECREF(type);
    Py_XDECREF(v);
    Py_XDECREF(trace);
    PyErr_Clear();
    return weirp_span(trouble, (uint32_t)n);
}

/* ---- Running ---- */

static PyObject *state_of(weir_ctx *c, function *f, uint32_t index) {
    state *s = &f->states[index];
    if (c->slots > s->cap) {
        PyObject **slots = PyMem_Realloc(s->slots, c->slots * sizeof *slots);
        if (!slots) return PyErr_NoMemory();
        memset(slots + s->cap, 0, (c->slots - s->cap) * sizeof *slots);
        s->slots = slots;
        s->cap = c->slots;
    }
    PyObject **v = &s->slots[c->slot];
    if (*v) return *v;
    const weir_bytes *stored = weir_get(weir_bytes, c, index);
    *v = stored ? struct_get(&s->of, *stored) : PyObject_CallNoArgs(s->of.fresh);
    return *v;
}

/* Stores state whose defaults can vary, unless the handler has cleared it. */
static bool varying_state_keep(weir_ctx *c, state *s, uint32_t index, weir_bytes row) {
    PyObject *cleared = PyObject_CallOneArg(s->take_cleared, s->slots[c->slot]);
    if (!cleared) return false;
    const weir_bytes *stored = weir_get(weir_bytes, c, index);
    if (cleared == Py_True) weir_clear(c, index);
    else if (!stored || !same_row(row, *stored)) *weir_edit(weir_bytes, c, index) = weir_keep(c, row);
    if (cleared == Py_True || changed_by_encoding) Py_CLEAR(s->slots[c->slot]);
    Py_DECREF(cleared);
    return true;
}

/* Writes what a handler has changed. */
static bool state_keep(weir_ctx *c, function *f, uint32_t index) {
    state *s = &f->states[index];
    weir_buf *row = &f->scratch;
    row->n = 0;
    changed_by_encoding = false;
    if (!nested_put(&s->of, s->slots[c->slot], row)) return false;
    if (s->take_cleared) return varying_state_keep(c, s, index, weir_buf_bytes(row));
    if (changed_by_encoding) Py_CLEAR(s->slots[c->slot]);
    state_row_store(c, index, weir_buf_bytes(row), weir_buf_bytes(&s->begin));
    return true;
}

static bool emit_all(weir_ctx *c, function *f, PyObject *rows) {
    if (rows == Py_None) return true;
    PyObject *next = PyObject_GetIter(rows), *row;
    if (!next) return false;
    while ((row = PyIter_Next(next))) {
        bool put = row_put(c, 0, f->outputs, row, NULL, WEIR_ROW_INSERT);
        instance_release(f->outputs, row);
        if (!put) break;
    }
    Py_DECREF(next);
    return !PyErr_Occurred();
}

/* Why a row could not be emitted. A partly written row cannot be rolled back separately, so the current row or timer
 * fails, even if the script catches the exception. */
static PyObject *spoilt;

static void spoil(void) {
    PyObject *type, *value, *trace;
    PyErr_Fetch(&type, &value, &trace);
    PyErr_NormalizeException(&type, &value, &trace);
    Py_XSETREF(spoilt, Py_XNewRef(value));
    PyErr_Restore(type, value, trace);
}

/* Reports whether a handler is running. See RANDOM_CHANGES in build.py. */
int weir_in_handler(void) { return now != NULL; }

/* The key of the entropy of imports, and the number of its blocks that the current call has used. */
static uint32_t import_key[8], import_blocks;

/* Computes a block of ChaCha20 (RFC 8439) with a nonce of zero. */
static void chacha20_block(const uint32_t key[8], uint32_t counter, uint32_t out[16]) {
    uint32_t in[16] = {0x61707865, 0x3320646e, 0x79622d32, 0x6b206574, [12] = counter};
    memcpy(in + 4, key, 32);
    memcpy(out, in, sizeof in);
    for (int i = 0; i < 80; i++) { /* quarter rounds: four columns, then four diagonals */
        int skew = i >> 2 & 1;
        uint32_t *a = out + (i & 3), *b = out + 4 + ((i + skew) & 3), *c = out + 8 + ((i + 2 * skew) & 3), *d = out + 12 + ((i + 3 * skew) & 3);
        *a += *b, *d = __builtin_rotateleft32(*d ^ *a, 16), *c += *d, *b = __builtin_rotateleft32(*b ^ *c, 12);
        *a += *b, *d = __builtin_rotateleft32(*d ^ *a, 8), *c += *d, *b = __builtin_rotateleft32(*b ^ *c, 7);
    }
    for (int i = 0; i < 16; i++) out[i] += in[i];
}

/* Replaces the C library's function, from which CPython gets all its entropy. An import in a handler draws from a separate
   sequence, because it runs on only some of the instances that may execute a call. */
int getentropy(void *buffer, size_t size) {
    if (!now || !PyList_GET_SIZE(loading)) return (errno = __wasi_random_get(buffer, size)) ? -1 : 0;
    uint32_t block[16];
    for (size_t at = 0; at < size; at += sizeof block) {
        chacha20_block(import_key, import_blocks++, block);
        memcpy((uint8_t *)buffer + at, block, size - at < sizeof block ? size - at : sizeof block);
    }
    return 0;
}

/* Prepares the random generators at the start of a call. It always consumes the same amount of entropy. */
static bool seed_generators(void) {
    getentropy(PyByteArray_AS_STRING(call_seed), PyByteArray_GET_SIZE(call_seed));
    getentropy(import_key, sizeof import_key);
    import_blocks = 0;
    if (!PyList_GET_SIZE(unseeded)) return true;
    PyObject *none = PyObject_CallNoArgs(reseed);
    Py_XDECREF(none);
    return none != NULL;
}

static void run(weir_ctx *c, handler *h) {
    function *f = weir_user(c);
    if (!c->cause) { /* a new call: keys have other slots */
        calls++;
        for (uint32_t i = 0; i < f->state_count; i++)
            for (uint32_t k = 0; k < f->states[i].cap; k++) {
                PyObject *value = f->states[i].slots[k];
                f->states[i].slots[k] = NULL;
                if (value) instance_release(&f->states[i].of, value);
            }
    }
    now = c;
    here = f;
    PyObject *row = NULL, *fired = NULL, *answer = NULL, **args = h->stack + 1;
    bool done = c->cause || seed_generators();
    for (uint32_t i = 0; done && i < h->count; i++) {
        const struct argument *a = &h->arguments[i];
        if (a->kind == ROW) args[i] = row = row_get(c->in, c->row, &f->inputs[c->input]);
        else if (a->kind == STATE) args[i] = state_of(c, f, a->index);
        else if (a->kind == FIRED) args[i] = fired = time_from(c->time);
        else if (a->kind == KIND) args[i] = PyTuple_GET_ITEM(a->given, weir_kind(c) & 3);
        done = args[i] != NULL;
    }
    Py_CLEAR(spoilt);
    if (done) answer = PyObject_Vectorcall(h->call, args, h->count | PY_VECTORCALL_ARGUMENTS_OFFSET, NULL);
    if (spoilt && answer) {
        PyErr_Restore(Py_NewRef(Py_TYPE(spoilt)), Py_NewRef(spoilt), PyException_GetTraceback(spoilt));
        Py_CLEAR(answer);
    }
    done = answer != NULL;
    if (!done) {
    } else if (h->gives == ONE) {
        done = answer == Py_None || row_put(c, 0, f->outputs, answer, NULL, WEIR_ROW_INSERT);
    } else if (h->gives == MANY) {
        done = emit_all(c, f, answer);
    } else if (h->gives == WHETHER) {
        int pass = PyObject_IsTrue(answer);
        done = pass >= 0 && (!pass || row_put(c, 0, f->outputs, row, NULL, WEIR_ROW_INSERT));
    } else if (answer != Py_None) {
        PyErr_Format(PyExc_TypeError, "the function returned a %s but has no return type; declare it with ->", Py_TYPE(answer)->tp_name);
        done = false;
    }
    for (uint32_t i = 0; done && i < h->count; i++)
        if (h->arguments[i].kind == STATE) done = state_keep(c, f, h->arguments[i].index);
    if (h->gives == ONE) instance_release(f->outputs, answer);
    else Py_XDECREF(answer);
    if (row) instance_release(&f->inputs[c->input], row);
    Py_XDECREF(fired);
    if (!done) weir_fail_bytes(c, take_trouble(h->call));
    for (uint32_t i = 0; !done && i < f->state_count; i++) /* undo the row's changes, also for the next row of its key */
        if (c->slot < f->states[i].cap) Py_CLEAR(f->states[i].slots[c->slot]);
    now = NULL;
}

static void on_row(weir_ctx *c) { run(c, &((function *)weir_user(c))->rows[c->input]); }
static void on_fire(weir_ctx *c) { run(c, &((function *)weir_user(c))->fires[c->timer]); }

/* ---- Vectorized functions ---- */

/* Calls a handler with rows from..to, and writes its result. Returns false if it raised, in which case fewer rows may
 * succeed. */
static bool columns_call(weir_ctx *c, function *f, uint32_t from, uint32_t to) {
    handler *h = f->rows;
    const shape *in = f->inputs, *out = f->outputs;
    PyObject *sheet = instance_new(in), *answer = NULL;
    given *all = PyMem_Calloc(out->count + 1, sizeof *all);
    bool done = sheet && all && seed_generators();
    for (uint32_t m = 0; done && m < in->count; m++)
        done = instance_set(in, sheet, m, column_from(&c->in->nodes[c->in->top[m]], &in->kids[m], from, to));
    done = done && (sheet = instance_finish(sheet, in->after_input));
    for (uint32_t i = 0; i < h->count; i++) h->stack[1 + i] = h->arguments[i].kind == ROW ? sheet : h->arguments[i].given;
    if (done) answer = PyObject_Vectorcall(h->call, h->stack + 1, h->count | PY_VECTORCALL_ARGUMENTS_OFFSET, NULL);
    done = answer && is_instance(out, answer);
    for (uint32_t m = 0; done && m < out->count; m++) {
        PyObject *column = instance_get(out, answer, m);
        done = column && given_open(&all[m], &out->kids[m], column, to - from);
        Py_XDECREF(column);
        if (!done) blame(out->names[m]);
    }
    for (uint32_t i = from; done && i < to && weir_next(c); i++) {
        weir_row row = weir_emit(c, 0);
        for (uint32_t m = 0; m < out->count; m++) {
            if (given_put(&all[m], row, m, &out->kids[m], i - from)) continue;
            blame(out->names[m]);
            weir_fail_bytes(c, take_trouble(h->call));
            break;
        }
    }
    for (uint32_t m = 0; all && m < out->count; m++) given_close(&all[m]);
    PyMem_Free(all);
    PyObject *type, *why, *trace;
    PyErr_Fetch(&type, &why, &trace);
    Py_XDECREF(answer);
    for (uint32_t m = 0; sheet && m < in->count; m++) { /* views that a script has kept expire with the call */
        PyObject *column = instance_get(in, sheet, m), *ended = column && PyMemoryView_Check(column) ? PyObject_CallMethod(column, "release", NULL) : NULL;
        Py_XDECREF(column);
        Py_XDECREF(ended);
        PyErr_Clear();
    }
    Py_XDECREF(sheet);
    PyErr_Restore(type, why, trace);
    return done;
}

static void on_columns(weir_ctx *c) {
    function *f = weir_user(c);
    uint32_t bad = 0; /* a row before this one caused an exception */
    c->time = WEIR_NO_TIME;
    for (uint32_t from = 0; from < c->causes;) {
        uint32_t to = from < bad ? from + (bad - from + 1) / 2 : c->causes;
        now = c;
        here = f;
        bool done = columns_call(c, f, from, to);
        now = NULL;
        if (done && c->cause + 1 == to && !c->failed) {
            from = to;
        } else if (done) {
            return; /* an invalid value, or a full frame: the host continues after it */
        } else if (to - from > 1) {
            PyErr_Clear();
            bad = to;
        } else {
            if (weir_next(c)) weir_fail_bytes(c, take_trouble(f->rows->call));
            else PyErr_Clear();
            return;
        }
    }
}

/* ---- The module _weir, which scripts call; _host.py declares its types ---- */

static bool in_call(void) {
    if (!now) PyErr_SetString(PyExc_RuntimeError, "this is available only in a row or timer handler");
    return now != NULL;
}

/* `at` is a datetime or None. */
static PyObject *emit(uint32_t output, PyObject *row, PyObject *at, uint32_t kind) {
    int64_t time;
    if (!in_call() || (at != Py_None && !time_of(at, &time))) return NULL;
    if (row_put(now, output, &here->outputs[output], row, at == Py_None ? NULL : &time, kind)) Py_RETURN_NONE;
    spoil();
    return NULL;
}

static PyObject *do_emit(PyObject *self, PyObject *args) {
    int output, kind;
    PyObject *row, *at;
    return PyArg_ParseTuple(args, "iOOi", &output, &row, &at, &kind) ? emit((uint32_t)output, row, at, (uint32_t)kind) : NULL;
}

static PyObject *timer_change(uint32_t timer, PyObject *at, bool set) {
    int64_t time;
    if (!in_call() || !time_of(at, &time)) return NULL;
    if (set) weir_timer_set(now, timer, time);
    else weir_timer_delete(now, timer, time);
    Py_RETURN_NONE;
}

static PyObject *do_timer(PyObject *self, PyObject *args) {
    int timer, set;
    PyObject *at;
    return PyArg_ParseTuple(args, "iOp", &timer, &at, &set) ? timer_change((uint32_t)timer, at, set) : NULL;
}

/* (what, index) for times and the like. */
static PyObject *do_fact(PyObject *self, PyObject *what) {
    (void)self;
    if (!in_call()) return NULL;
    int64_t time;
    switch (PyLong_AsLong(what)) {
    case 0: time = now->time; break;
    case 1: time = now->watermark; break;
    case 2: time = now->clock; break;
    case 3: return PyLong_FromUnsignedLongLong(now->seed);
    case 4: return PyLong_FromUnsignedLong(now->attempt);
    case 5: { /* the key */
        if (now->slot >= now->slots) return Py_NewRef(Py_None);
        if (now->keys.columns == 1) return column_get(&now->keys.nodes[0], now->slot, here->key.kids);
        PyObject *key = PyTuple_New(now->keys.columns);
        for (uint32_t i = 0; key && i < now->keys.columns; i++) {
            PyObject *v = column_get(&now->keys.nodes[i], now->slot, &here->key.kids[i]);
            if (v) PyTuple_SET_ITEM(key, i, v);
            else Py_CLEAR(key);
        }
        return key;
    }
    default: return PyErr_Format(PyExc_ValueError, "unknown context field");
    }
    return time == WEIR_NO_TIME || time == INT64_MAX ? Py_NewRef(Py_None) : time_from(time);
}

static PyObject *hosted_value(const shape *s, weir_bytes value) {
    if (s->kind == WEIR_STRUCT) return struct_get(s, value);
    uint32_t id, wire;
    return weir_take_tag(&value, &id, &wire) && id == 1 ? state_get(s, wire, &value) : unreadable();
}

/* Writes a value as a row. A struct is a row itself, and any other value is field 1 of one. */
static bool hosted_put(const shape *s, PyObject *v, weir_buf *to) {
    to->n = 0;
    if (s->kind == WEIR_STRUCT) return nested_put(s, v, to);
    weir_put_tag(to, 1, weirp_wire(s->kind));
    return state_put(s, v, to);
}

/* Returns None if the map has no such entry. */
static PyObject *map_get(uint32_t index, PyObject *key) {
    weir_mapkey k;
    weir_bytes value;
    if (!in_call() || !mapkey_of(&here->states[index].key, key, &k)) return NULL;
    weir_mark mark = weir_keep_mark(now); /* a workflow can read any number of values in one call */
    PyObject *v = weir_map_get(now, index, &k, &value) ? hosted_value(&here->states[index].of, value) : Py_None;
    weir_keep_rewind(now, mark);
    return v;
}

static PyObject *do_map_get(PyObject *self, PyObject *args) {
    int index;
    PyObject *key;
    return PyArg_ParseTuple(args, "iO", &index, &key) ? map_get((uint32_t)index, key) : NULL;
}

/* None deletes the entry. */
static PyObject *map_put(uint32_t index, PyObject *key, PyObject *v) {
    weir_mapkey k;
    if (!in_call() || !mapkey_of(&here->states[index].key, key, &k)) return NULL;
    if (v == Py_None) weir_map_delete(now, index, &k);
    else if (hosted_put(&here->states[index].of, v, &here->scratch)) weir_map_put(now, index, &k, weir_buf_bytes(&here->scratch));
    else return NULL;
    Py_RETURN_NONE;
}

static PyObject *do_map_put(PyObject *self, PyObject *args) {
    int index;
    PyObject *key, *v;
    return PyArg_ParseTuple(args, "iOO", &index, &key, &v) ? map_put((uint32_t)index, key, v) : NULL;
}

static PyObject *list_append(uint32_t index, PyObject *v) {
    if (!in_call() || !hosted_put(&here->states[index].of, v, &here->scratch)) return NULL;
    weir_list_append(now, index, weir_buf_bytes(&here->scratch));
    Py_RETURN_NONE;
}

static PyObject *do_append(PyObject *self, PyObject *args) {
    int index;
    PyObject *v;
    return PyArg_ParseTuple(args, "iO", &index, &v) ? list_append((uint32_t)index, v) : NULL;
}

static PyObject *do_clear(PyObject *self, PyObject *index) {
    (void)self;
    if (!in_call()) return NULL;
    weir_hosted_clear(now, (uint32_t)PyLong_AsUnsignedLong(index));
    return Py_NewRef(Py_None);
}

/* An iterator over a map's entries, or a list's elements, page by page. */
typedef struct scan {
    PyObject_HEAD
    weir_scan pages;
    uint64_t call;
    const state *of;
} scan;

static PyObject *scan_next(PyObject *self) {
    scan *s = (scan *)self;
    if (!in_call()) return NULL;
    if (s->call != calls) return PyErr_Format(PyExc_RuntimeError, "a state iterator is valid only while its row is being processed");
    if (!weir_scan_next(&s->pages)) return NULL;
    PyObject *v = hosted_value(&s->of->of, s->pages.value);
    if (!v || !s->of->key.kind) return v;
    PyObject *key = mapkey_from(&s->of->key, s->pages.key), *entry = key ? PyTuple_Pack(2, key, v) : NULL;
    Py_XDECREF(key);
    Py_DECREF(v);
    return entry;
}

static void scan_free(PyObject *self) {
    weir_scan_end(&((scan *)self)->pages);
    PyObject_Free(self);
}

static PyTypeObject scan_type = {
    PyVarObject_HEAD_INIT(NULL, 0).tp_name = "weir.scan", .tp_basicsize = sizeof(scan), .tp_dealloc = scan_free,
    .tp_flags = Py_TPFLAGS_DEFAULT, .tp_iter = PyObject_SelfIter, .tp_iternext = scan_next};

static PyObject *do_scan(PyObject *self, PyObject *index) {
    (void)self;
    if (!in_call()) return NULL;
    long i = PyLong_AsLong(index);
    scan *s = PyObject_New(scan, &scan_type);
    if (!s) return NULL;
    s->pages = weir_scan_begin(now, (uint32_t)i);
    s->call = calls;
    s->of = &here->states[i];
    return (PyObject *)s;
}

/* Issues a request to an endpoint, or a workflow's request. Returns its response, or None if that has not arrived. */
static PyObject *do_request(PyObject *self, PyObject *request) {
    char *p;
    Py_ssize_t n;
    (void)self;
    if (!in_call() || PyBytes_AsStringAndSize(request, &p, &n)) return NULL;
    int64_t size = spoilt ? -1 : request_issue(now, weirp_span(p, (uint32_t)n));
    if (size < 0) return Py_NewRef(Py_None);
    PyObject *response = PyBytes_FromStringAndSize(NULL, (Py_ssize_t)size);
    if (response) response_read(now, PyBytes_AS_STRING(response), (uint32_t)size);
    return response;
}

static PyObject *do_predict(PyObject *self, PyObject *request) {
    char *p;
    Py_ssize_t n;
    (void)self;
    if (!in_call() || PyBytes_AsStringAndSize(request, &p, &n)) return NULL;
    weir_bytes response = weirp_predict(weirp_span(p, (uint32_t)n));
    return response.n ? PyBytes_FromStringAndSize(response.p, (Py_ssize_t)response.n) : PyErr_NoMemory();
}

static PyObject *do_log(PyObject *self, PyObject *args) {
    int level;
    const char *text;
    Py_ssize_t n;
    (void)self;
    if (!PyArg_ParseTuple(args, "is#", &level, &text, &n)) return NULL;
    weir_log_bytes((uint32_t)level, weirp_span(text, (uint32_t)n));
    return Py_NewRef(Py_None);
}

static PyObject *do_metric(PyObject *self, PyObject *args) {
    int kind;
    const char *name;
    double v;
    (void)self;
    if (!PyArg_ParseTuple(args, "isd", &kind, &name, &v)) return NULL;
    weirp_import_metric((uint32_t)kind, name, weir_text(name).n, v);
    return Py_NewRef(Py_None);
}

static PyMethodDef methods[] = {
    {"emit", do_emit, METH_VARARGS, NULL}, {"timer", do_timer, METH_VARARGS, NULL}, {"fact", do_fact, METH_O, NULL},
    {"map_get", do_map_get, METH_VARARGS, NULL}, {"map_put", do_map_put, METH_VARARGS, NULL}, {"append", do_append, METH_VARARGS, NULL},
    {"clear", do_clear, METH_O, NULL}, {"scan", do_scan, METH_O, NULL}, {"log", do_log, METH_VARARGS, NULL},
    {"metric", do_metric, METH_VARARGS, NULL}, {"request", do_request, METH_O, NULL}, {"predict", do_predict, METH_O, NULL}, {0}};
static struct PyModuleDef module = {PyModuleDef_HEAD_INIT, .m_name = "_weir", .m_size = -1, .m_methods = methods};
static PyObject *module_init(void) { return PyType_Ready(&scan_type) ? NULL : PyModule_Create(&module); }

#include "shortcuts.h"

/* ---- Loading a script ---- */

/* The depth at which recursion through C raises RecursionError. A call from C to Python counts ten times: see build.py. */
enum { MAX_C_RECURSION = 3000 };

static const char *start_python(void) {
    PyPreConfig pre;
    PyPreConfig_InitIsolatedConfig(&pre);
    pre.utf8_mode = 1;
    PyStatus s = Py_PreInitialize(&pre);
    if (PyStatus_Exception(s)) return s.err_msg;
    PyImport_AppendInittab("_weir", module_init);
    PyConfig c;
    PyConfig_InitIsolatedConfig(&c);
    c.site_import = 0;
    c.use_hash_seed = 1; /* 0: sets have the same order in every instance */
    c.install_signal_handlers = 0;
    c.pathconfig_warnings = 0;
    c.write_bytecode = 0;
    c.module_search_paths_set = 1;
    c.buffered_stdio = 0; /* a printed line is logged immediately */
    wchar_t *home = L"/";
    PyConfig_SetString(&c, &c.program_name, L"weir");
    PyConfig_SetString(&c, &c.executable, L"weir");
    wchar_t **places[] = {&c.prefix, &c.exec_prefix, &c.base_prefix, &c.base_exec_prefix, &c.stdlib_dir};
    for (uint32_t i = 0; i < sizeof places / sizeof *places; i++) PyConfig_SetString(&c, places[i], home);
    s = Py_InitializeFromConfig(&c);
    PyConfig_Clear(&c);
    if (PyStatus_Exception(s)) return s.err_msg;
    PyThreadState_Get()->c_recursion_remaining = MAX_C_RECURSION;
    return NULL;
}

static PyObject *assets_of(const weir_open_info *o) {
    PyObject *assets = PyDict_New();
    for (uint32_t i = 0; assets && i < weirp_sections(o->weirp_container); i++) {
        weirp_section s = weirp_section_at(o->weirp_container, i);
        if (s.id != WEIR_OPEN_ASSET || s.n < 4) continue;
        uint64_t n = weirp_u32(s.p), at = weirp_align8(4 + n);
        if (at > s.n) continue;
        PyObject *name = PyUnicode_FromStringAndSize((const char *)s.p + 4, (Py_ssize_t)n);
        bool borrowed = name && !PyUnicode_CompareWithASCIIString(name, "python/large-data");
        if (borrowed) weirp_argument = (weir_buf){0}; /* a copy would double its memory, so later calls get another buffer */
        PyObject *data = borrowed ? PyMemoryView_FromMemory((char *)s.p + at, (Py_ssize_t)(s.n - at), PyBUF_READ)
                                  : PyBytes_FromStringAndSize((const char *)s.p + at, (Py_ssize_t)(s.n - at));
        if (!name || !data || PyDict_SetItem(assets, name, data)) Py_CLEAR(assets);
        Py_XDECREF(name);
        Py_XDECREF(data);
    }
    return assets;
}

static const char *text_at(PyObject *t, Py_ssize_t i) { /* the tuples live as long as the instance */
    PyObject *v = PyTuple_GET_ITEM(t, i);
    return v == Py_None ? NULL : PyUnicode_AsUTF8(v);
}

static void *list_of(PyObject *tuple, size_t size) { return PyMem_Calloc((size_t)PyTuple_GET_SIZE(tuple) + 1, size); }

/* (call, gives, ((kind, index, given), ...)) */
static bool handler_read(handler *h, PyObject *t) {
    PyObject *arguments;
    int gives;
    if (!PyArg_ParseTuple(t, "OiO!", &h->call, &gives, &PyTuple_Type, &arguments)) return false;
    h->gives = gives;
    h->count = (uint32_t)PyTuple_GET_SIZE(arguments);
    h->arguments = list_of(arguments, sizeof *h->arguments);
    h->stack = PyMem_Calloc(h->count + 1, sizeof *h->stack);
    for (uint32_t i = 0; i < h->count; i++) {
        struct argument *a = &h->arguments[i];
        if (!PyArg_ParseTuple(PyTuple_GET_ITEM(arguments, i), "IIO", &a->kind, &a->index, &a->given)) return false;
        h->stack[1 + i] = a->given;
    }
    return true;
}

/* (name, key, inputs, outputs, states, timers), where
 * an input is (name, columns, key, shape, handler, broadcast), an output (name, columns, shape),
 * a state (name, kind, value, key, shape, key's shape, class, max_bytes, broadcast), a timer (name, event, handler). */
static bool function_read(weir_function *d, function *f, PyObject *t) {
    PyObject *key, *lists[4];
    if (!PyArg_ParseTuple(t, "sOO!O!O!O!s", &d->name, &key, &PyTuple_Type, &lists[0], &PyTuple_Type, &lists[1], &PyTuple_Type, &lists[2],
                          &PyTuple_Type, &lists[3], &d->requires_) || !shape_read(&f->key, key)) return false;
    weir_input *in = list_of(lists[0], sizeof *in);
    weir_output *out = list_of(lists[1], sizeof *out);
    weir_state *held = list_of(lists[2], sizeof *held);
    weir_timer *timer = list_of(lists[3], sizeof *timer);
    f->rows = list_of(lists[0], sizeof *f->rows);
    f->inputs = list_of(lists[0], sizeof *f->inputs);
    f->outputs = list_of(lists[1], sizeof *f->outputs);
    f->states = list_of(lists[2], sizeof *f->states);
    f->fires = list_of(lists[3], sizeof *f->fires);
    f->state_count = (uint32_t)PyTuple_GET_SIZE(lists[2]);
    d->inputs = in, d->outputs = out, d->state = held, d->timers = timer;
    d->row = on_row, d->fire = on_fire;
    for (Py_ssize_t i = 0; i < PyTuple_GET_SIZE(lists[0]); i++) {
        PyObject *e = PyTuple_GET_ITEM(lists[0], i);
        in[i] = (weir_input){.name = text_at(e, 0), .columns = text_at(e, 1), .key = text_at(e, 2), .broadcast = PyTuple_GET_ITEM(e, 5) == Py_True};
        if (!shape_read(&f->inputs[i], PyTuple_GET_ITEM(e, 3)) || !handler_read(&f->rows[i], PyTuple_GET_ITEM(e, 4))) return false;
    }
    for (Py_ssize_t i = 0; i < PyTuple_GET_SIZE(lists[1]); i++) {
        PyObject *e = PyTuple_GET_ITEM(lists[1], i);
        out[i] = (weir_output){.name = text_at(e, 0), .columns = text_at(e, 1)};
        if (!shape_read(&f->outputs[i], PyTuple_GET_ITEM(e, 2))) return false;
    }
    for (Py_ssize_t i = 0; i < PyTuple_GET_SIZE(lists[2]); i++) {
        PyObject *e = PyTuple_GET_ITEM(lists[2], i), *fresh = PyTuple_GET_ITEM(e, 6);
        state *s = &f->states[i];
        held[i] = (weir_state){.name = text_at(e, 0), .kind = text_at(e, 1), .value = text_at(e, 2), .key = text_at(e, 3)};
        s->hosted = fresh == Py_None;
        held[i].form = s->hosted ? "hosted" : "framed";
        held[i].max_bytes = (uint32_t)PyLong_AsUnsignedLong(PyTuple_GET_ITEM(e, 7));
        held[i].broadcast = PyTuple_GET_ITEM(e, 8) == Py_True;
        if (!shape_read(&s->of, PyTuple_GET_ITEM(e, 4))) return false;
        if (PyTuple_GET_ITEM(e, 5) != Py_None && !shape_read(&s->key, PyTuple_GET_ITEM(e, 5))) return false;
        if (s->hosted) continue;
        s->of.fresh = fresh;
        if (PyTuple_GET_ITEM(e, 9) != Py_None) s->take_cleared = PyTuple_GET_ITEM(e, 9);
        PyObject *first = PyObject_CallNoArgs(fresh);
        bool put = first && nested_put(&s->of, first, &s->begin);
        Py_XDECREF(first);
        if (!put) return false;
    }
    for (Py_ssize_t i = 0; i < PyTuple_GET_SIZE(lists[3]); i++) {
        PyObject *e = PyTuple_GET_ITEM(lists[3], i);
        timer[i] = (weir_timer){.name = text_at(e, 0), .kind = PyTuple_GET_ITEM(e, 1) == Py_True ? WEIR_EVENT_TIME : WEIR_PROCESSING_TIME};
        if (!handler_read(&f->fires[i], PyTuple_GET_ITEM(e, 2))) return false;
    }
    if (f->rows->gives == COLUMNS) d->row = NULL, d->batch = on_columns;
    return !PyErr_Occurred();
}

static PyObject *sandbox; /* the module */

/* Starts the interpreter, and imports the modules that most scripts use. */
static const char *begin(void) {
    if (sandbox) return NULL;
    const char *wrong = start_python();
    if (wrong) return wrong;
    PyGC_Disable(); /* the imports create no garbage */
    PyDateTime_IMPORT;
    static const char *often[] = {"dataclasses", "datetime", "typing", "enum", "json", "re", "math", "gc", "weir._schema", "weir"};
    for (uint32_t i = 0; i < sizeof often / sizeof *often; i++) {
        PyObject *module = PyImport_ImportModule(often[i]);
        if (!module) return take_trouble(NULL).p;
        Py_DECREF(module); /* sys.modules holds it */
    }
    PyObject *schema = PyImport_ImportModule("weir._schema"), *own = PyDateTimeAPI ? PyImport_ImportModule("weir._sandbox") : NULL;
    PyObject *entropy = own ? PyImport_ImportModule("weir._entropy") : NULL;
    if (!schema || !entropy || !shortcuts_install()) return take_trouble(NULL).p;
    loading = PyObject_GetAttrString(entropy, "loading");
    call_seed = PyObject_GetAttrString(entropy, "call_seed");
    unseeded = PyObject_GetAttrString(entropy, "unseeded");
    reseed = PyObject_GetAttrString(entropy, "reseed");
    reason_of = PyObject_GetAttrString(own, "reason");
    decimal_in = PyObject_GetAttrString(schema, "decimal_in");
    decimal_out = PyObject_GetAttrString(schema, "decimal_out");
    sandbox = own;
    return NULL;
}

/* The build calls this once, and every instance starts with the resulting memory. See wasmhost/warm. */
__attribute__((export_name("weir_warm"))) const char *weir_warm(void) { return begin(); }

static void stack_put_string(PyObject *s) { stack_put_name(PyUnicode_DATA(s), (uint32_t)PyUnicode_GET_LENGTH(s), PyUnicode_KIND(s)); }

static void stack_put_frames(void) {
    PyInterpreterState *interpreter = PyInterpreterState_Main(); /* the current thread is NULL while a function releases the GIL */
    PyThreadState *thread = interpreter ? PyInterpreterState_ThreadHead(interpreter) : NULL;
    _PyInterpreterFrame *f = thread ? thread->current_frame : NULL;
    for (uint32_t depth = 0; f && depth < MAX_STACK_FRAMES; f = f->previous, depth++) {
        if (f->owner == FRAME_OWNED_BY_CSTACK) continue; /* marks a call from C */
        PyCodeObject *code = _PyFrame_GetCode(f);
        bool own = PyUnicode_READ_CHAR(code->co_filename, 0) != '<';
        int line = own ? PyCode_Addr2Line(code, _PyInterpreterFrame_LASTI(f) * (int)sizeof(_Py_CODEUNIT)) : 0;
        stack_put_string(code->co_name);
        stack_put_string(code->co_filename);
        stack_put_line((uint32_t)(own && line <= 0 ? code->co_firstlineno : line));
    }
}

static const char *on_open(weir_open_info *o) {
    PyObject *ready = PyObject_CallMethod(sandbox, "configure", "ss#", o->function->name, o->config.p, (Py_ssize_t)o->config.n);
    if (!ready) return take_trouble(NULL).p;
    Py_DECREF(ready);
    o->user = &functions[o->function - weir_functions];
    PyGC_Enable();
    return NULL;
}

const char *weir_load(const weir_open_info *o) {
    static bool loaded;
    if (loaded) return NULL; /* an instance has one script */
    const char *wrong = begin();
    if (wrong) return wrong;
    PyObject *assets = assets_of(o), *all = assets ? PyObject_CallMethod(sandbox, "load", "O", assets) : NULL;
    if (!all) return take_trouble(NULL).p;
    weir_function *declared = list_of(all, sizeof *declared);
    functions = list_of(all, sizeof *functions);
    for (Py_ssize_t i = 0; i < PyTuple_GET_SIZE(all); i++) {
        if (!function_read(&declared[i], &functions[i], PyTuple_GET_ITEM(all, i))) return take_trouble(NULL).p;
        declared[i].open = on_open;
    }
    if (weirp_u16(o->weirp_container + 8) == WEIR_KIND_DESCRIBE) { /* the manifest is built on demand */
        PyObject *text = PyObject_CallMethod(sandbox, "manifest", NULL);
        Py_ssize_t n = 0;
        weir_manifest.p = text ? PyUnicode_AsUTF8AndSize(text, &n) : NULL;
        weir_manifest.n = (uint32_t)n;
        if (!weir_manifest.p) return take_trouble(NULL).p;
    }
    weir_functions = declared;
    loaded = true;
    PyObject *gc = PyImport_ImportModule("gc"), *frozen = gc ? PyObject_CallMethod(gc, "freeze", NULL) : NULL;
    if (!frozen) return take_trouble(NULL).p; /* later collections skip the existing objects, so their pages stay shared with the image */
    return NULL;
}

/* Replaces the C library's process clock, which records its start. That time would make the module differ between builds. */
clock_t __clock(void) {
    __wasi_timestamp_t nanoseconds = 0;
    (void)__wasi_clock_time_get(__WASI_CLOCKID_MONOTONIC, 0, &nanoseconds);
    return (clock_t)nanoseconds;
}

clock_t clock(void) { return __clock(); }

/* Replaces the C library's function, which first measures the whole string. The tokenizer calls it for each line of a file. */
char *(strchr)(const char *s, int c) {
    for (; *s != (char)c; s++)
        if (!*s) return NULL;
    return (char *)s;
}
