/* Converts values between Python and the ABI: frame columns, state rows and map keys. A shape describes the type of a
 * value, and is built once from the class that a script declares. */
#include <Python.h>
#include <datetime.h>
#include "internal/pycore_call.h"
#include "internal/pycore_long.h"
#include "internal/pycore_object.h"
#include "script.h"

typedef struct shape {
    uint8_t kind, precision, scale; /* kind is a weir_type */
    bool nullable;
    uint32_t count;   /* of kids: members of a struct, the element of a list, key and value of a map */
    struct shape *kids;
    PyTypeObject *cls; /* of a struct */
    PyObject **names;
    Py_ssize_t *slots; /* the offset of each member in an instance of cls; 0 if it has no slot */
    PyObject *fresh;   /* of state: returns the initial value of a key when called without arguments */
    PyObject *after_input, *after_restore; /* of a struct, or NULL: see instance_finish */
    struct row_class *of_class; /* of a struct */
} shape;

enum { MAX_SPARE_INSTANCES = 4096 };

/* What the shapes with the same class share. */
typedef struct row_class {
    struct row_class *next;
    shape members;
    unsigned int version; /* of the class, when its __init__ was found to be plain */
    /* Instances without members, for reuse. NULL unless an instance consists of nothing but slots for them. */
    PyObject **spare;
    uint32_t spare_count;
} row_class;

static row_class *row_classes;
static row_class *row_class_of(const shape *s, bool plain_init);

/* All functions in this file report failures as Python exceptions. */

/* ---- Shapes ---- */

/* Reads (kind, nullable, precision, scale, cls, names, kids, plain_init, after_input, after_restore), see _schema.py. */
static bool shape_read(shape *s, PyObject *t) {
    int kind, nullable, precision, scale, plain_init;
    PyObject *cls, *names, *kids, *after_input, *after_restore;
    if (!PyArg_ParseTuple(t, "iiiiOO!O!pOO", &kind, &nullable, &precision, &scale, &cls, &PyTuple_Type, &names, &PyTuple_Type, &kids, &plain_init,
                          &after_input, &after_restore))
        return false;
    s->kind = (uint8_t)kind;
    s->nullable = nullable;
    s->precision = (uint8_t)precision;
    s->scale = (uint8_t)scale;
    s->count = (uint32_t)PyTuple_GET_SIZE(kids);
    s->kids = PyMem_Calloc(s->count + 1, sizeof(shape));
    if (!s->kids) return PyErr_NoMemory(), false;
    for (uint32_t i = 0; i < s->count; i++)
        if (!shape_read(&s->kids[i], PyTuple_GET_ITEM(kids, i))) return false;
    if (cls == Py_None) return true;
    Py_INCREF(cls);
    s->cls = (PyTypeObject *)cls;
    if (after_input != Py_None) s->after_input = Py_NewRef(after_input);
    if (after_restore != Py_None) s->after_restore = Py_NewRef(after_restore);
    s->names = PyMem_Calloc(s->count + 1, sizeof(PyObject *));
    s->slots = PyMem_Calloc(s->count + 1, sizeof(Py_ssize_t));
    if (!s->names || !s->slots) return PyErr_NoMemory(), false;
    for (uint32_t i = 0; i < s->count; i++) {
        PyObject *name = PyTuple_GET_ITEM(names, i), *in_class = _PyType_Lookup(s->cls, name);
        Py_INCREF(name);
        PyUnicode_InternInPlace(&name);
        s->names[i] = name;
        if (in_class && Py_IS_TYPE(in_class, &PyMemberDescr_Type)) {
            PyMemberDef *member = ((PyMemberDescrObject *)in_class)->d_member;
            if (member->type == Py_T_OBJECT_EX) s->slots[i] = member->offset;
        }
    }
    return (s->of_class = row_class_of(s, plain_init)) != NULL;
}

/* Returns an instance without its members. It does not call __init__. */
SCRIPT_INLINE PyObject *instance_new(const shape *s) {
    row_class *k = s->of_class;
    if (k->spare_count) return k->spare[--k->spare_count];
    return s->cls->tp_alloc(s->cls, 0);
}

/* Passes a decoded instance to a hook of _instances.py. Either can be NULL. The result is NULL if the hook raises. */
SCRIPT_INLINE PyObject *instance_finish(PyObject *o, PyObject *hook) {
    if (!hook || !o) return o;
    PyObject *none = PyObject_CallOneArg(hook, o);
    if (!none) Py_CLEAR(o);
    Py_XDECREF(none);
    return o;
}

/* Releases a reference to any value, or to NULL. An instance of the struct's class is kept for reuse if it was the last. */
static void instance_release(const shape *s, PyObject *o) {
    row_class *k = s->of_class;
    if (!o || Py_REFCNT(o) != 1 || !Py_IS_TYPE(o, s->cls) || !k->spare || s->cls->tp_finalize) {
        Py_XDECREF(o);
        return;
    }
    for (PyObject **member = (PyObject **)(o + 1), **end = member + s->count; member < end; member++) Py_CLEAR(*member);
    if (k->spare_count < MAX_SPARE_INSTANCES) k->spare[k->spare_count++] = o;
    else Py_DECREF(o);
}

/* Steals the reference to v. The member must be unset. */
static inline bool instance_set(const shape *s, PyObject *o, uint32_t i, PyObject *v) {
    if (!v) return false;
    if (s->slots[i]) {
        *(PyObject **)(void *)((char *)o + s->slots[i]) = v;
        return true;
    }
    int failed = PyObject_GenericSetAttr(o, s->names[i], v); /* bypasses the __setattr__ of a frozen class */
    Py_DECREF(v);
    return !failed;
}

/* A new reference. */
static inline PyObject *instance_get(const shape *s, PyObject *o, uint32_t i) {
    if (Py_IS_TYPE(o, s->cls) && s->slots[i]) {
        PyObject *v = *(PyObject **)(void *)((char *)o + s->slots[i]);
        if (v) return Py_NewRef(v);
    }
    return PyObject_GetAttr(o, s->names[i]);
}

/* Calls a class whose __init__ only assigns its arguments, without running that method. */
static PyObject *construct(PyObject *cls, PyObject *const *args, size_t flagged_count, PyObject *keywords) {
    const row_class *k = row_classes;
    while ((PyObject *)k->members.cls != cls) k = k->next;
    const shape *s = &k->members;
    uint32_t positional = (uint32_t)PyVectorcall_NARGS(flagged_count), named = keywords ? (uint32_t)PyTuple_GET_SIZE(keywords) : 0;
    bool plain = positional + named == s->count && s->cls->tp_version_tag == k->version;
    for (uint32_t i = 0; plain && i < named; i++) plain = PyTuple_GET_ITEM(keywords, i) == s->names[positional + i];
    if (!plain) return _PyObject_MakeTpCall(PyThreadState_Get(), cls, args, positional, keywords);
    PyObject *o = instance_new(s);
    for (uint32_t m = 0; o && m < s->count; m++)
        if (!instance_set(s, o, m, Py_NewRef(args[m]))) Py_CLEAR(o);
    return o;
}

static row_class *row_class_of(const shape *s, bool plain_init) {
    PyTypeObject *cls = s->cls;
    row_class *k = row_classes;
    while (k && k->members.cls != cls) k = k->next;
    if (k) return k;
    if (!(k = PyMem_Calloc(1, sizeof *k))) return PyErr_NoMemory(), NULL;
    *k = (row_class){.next = row_classes, .members = *s, .version = cls->tp_version_tag};
    k->members.of_class = row_classes = k;
    bool slots_only = cls->tp_basicsize == (Py_ssize_t)(sizeof(PyObject) + s->count * sizeof(PyObject *)) && !cls->tp_dictoffset && !cls->tp_weaklistoffset;
    for (uint32_t m = 0; m < s->count; m++) slots_only = slots_only && s->slots[m];
    if (slots_only) k->spare = PyMem_Malloc(MAX_SPARE_INSTANCES * sizeof *k->spare);
    if (plain_init && k->version && Py_IS_TYPE(cls, &PyType_Type) && cls->tp_new == PyBaseObject_Type.tp_new && cls->tp_setattro == PyObject_GenericSetAttr)
        cls->tp_vectorcall = construct;
    return k;
}

/* ---- Integers and strings ---- */

_Static_assert(PyLong_SHIFT == 30, "an int with up to two digits fits in 64 bits");

SCRIPT_INLINE PyObject *integer_from(int64_t v) {
    uint64_t magnitude = v < 0 ? 0 - (uint64_t)v : (uint64_t)v;
    if (magnitude <= 256 || magnitude >> 2 * PyLong_SHIFT) return v == (long)v ? PyLong_FromLong((long)v) : PyLong_FromLongLong(v);
    PyLongObject *o = PyObject_Malloc(offsetof(PyLongObject, long_value.ob_digit) + 2 * sizeof(digit));
    if (!o) return PyErr_NoMemory();
    Py_ssize_t digits = magnitude >> PyLong_SHIFT ? 2 : 1;
    o->long_value.ob_digit[1] = (digit)(magnitude >> PyLong_SHIFT);
    o->long_value.ob_digit[0] = (digit)(magnitude & PyLong_MASK);
    o->ob_base = (PyObject){.ob_refcnt = 1, .ob_type = &PyLong_Type};
    _PyLong_SetSignAndDigitCount(o, v < 0 ? -1 : 1, digits);
    return (PyObject *)o;
}

/* Converts member m of an instance if it is an int64 that requires no call. */
SCRIPT_INLINE bool integer_member(const shape *s, PyObject *o, uint32_t m, int64_t *to) {
    if (s->kids[m].kind != WEIR_INT64 || !s->slots[m] || !Py_IS_TYPE(o, s->cls)) return false;
    PyLongObject *v = *(PyLongObject **)(void *)((char *)o + s->slots[m]);
    if (!v || !PyLong_CheckExact(v)) return false;
    Py_ssize_t digits = _PyLong_DigitCount(v);
    int64_t magnitude = digits ? v->long_value.ob_digit[0] : 0;
    if (digits == 2) magnitude |= (int64_t)v->long_value.ob_digit[1] << PyLong_SHIFT;
    *to = _PyLong_IsNegative(v) ? -magnitude : magnitude;
    return digits <= 2;
}

SCRIPT_INLINE PyObject *string_from(const unsigned char *p, uint32_t n) {
    if (n < 2 || !is_ascii(p, n)) return PyUnicode_FromStringAndSize((const char *)p, n);
    PyASCIIObject *o = PyObject_Malloc(sizeof *o + n + 1);
    if (!o) return PyErr_NoMemory();
    *o = (PyASCIIObject){{.ob_refcnt = 1, .ob_type = &PyUnicode_Type}, .length = n, .hash = -1, .state = {.kind = PyUnicode_1BYTE_KIND, .compact = 1, .ascii = 1}};
    memcpy(o + 1, p, n);
    ((char *)(o + 1))[n] = 0;
    return (PyObject *)o;
}

/* ---- Times ---- */

#define DAY_US INT64_C(86400000000)
enum { EPOCH_ORDINAL = 719468 }; /* days from 0000-03-01 to 1970-01-01 */

/* Converts days since 1970 to a date and back, in the proleptic Gregorian calendar with years that start in March. */
static void civil(int64_t days, int *year, int *month, int *day) {
    int64_t z = days + EPOCH_ORDINAL, era = (z >= 0 ? z : z - 146096) / 146097;
    uint32_t doe = (uint32_t)(z - era * 146097), yoe = (doe - doe / 1460 + doe / 36524 - doe / 146096) / 365;
    uint32_t doy = doe - (365 * yoe + yoe / 4 - yoe / 100), mp = (5 * doy + 2) / 153;
    *day = (int)(doy - (153 * mp + 2) / 5 + 1);
    *month = (int)(mp < 10 ? mp + 3 : mp - 9);
    *year = (int)(yoe + era * 400 + (*month <= 2));
}

static int64_t days_of(int year, int month, int day) {
    int64_t y = year - (month <= 2), era = (y >= 0 ? y : y - 399) / 400;
    int64_t yoe = y - era * 400, doy = (153 * (month > 2 ? month - 3 : month + 9) + 2) / 5 + day - 1;
    return era * 146097 + yoe * 365 + yoe / 4 - yoe / 100 + doy - EPOCH_ORDINAL;
}

static PyObject *date_from(int64_t days) {
    int y, m, d;
    civil(days, &y, &m, &d);
    return PyDate_FromDate(y, m, d); /* rejects years outside Python's range */
}

static PyObject *time_from(int64_t us) {
    int64_t days = us / DAY_US - (us % DAY_US < 0), left = us - days * DAY_US;
    int y, m, d, second = (int)(left / 1000000);
    civil(days, &y, &m, &d);
    return PyDateTimeAPI->DateTime_FromDateAndTime(y, m, d, second / 3600, second / 60 % 60, second % 60, (int)(left % 1000000),
                                                   PyDateTime_TimeZone_UTC, PyDateTimeAPI->DateTimeType);
}

static bool time_of(PyObject *v, int64_t *us) {
    if (!PyDateTime_Check(v)) return PyErr_Format(PyExc_TypeError, "expected datetime, got %s", Py_TYPE(v)->tp_name), false;
    PyObject *zone = PyDateTime_DATE_GET_TZINFO(v);
    if (zone == Py_None) return PyErr_SetString(PyExc_ValueError, "the datetime has no time zone; set one, such as timezone.utc"), false;
    *us = days_of(PyDateTime_GET_YEAR(v), PyDateTime_GET_MONTH(v), PyDateTime_GET_DAY(v)) * DAY_US +
          (PyDateTime_DATE_GET_HOUR(v) * 3600 + PyDateTime_DATE_GET_MINUTE(v) * 60 + PyDateTime_DATE_GET_SECOND(v)) * INT64_C(1000000) +
          PyDateTime_DATE_GET_MICROSECOND(v);
    if (zone == PyDateTime_TimeZone_UTC) return true;
    PyObject *ahead = PyObject_CallMethod(v, "utcoffset", NULL);
    if (!ahead) return false;
    *us -= PyDateTime_DELTA_GET_DAYS(ahead) * DAY_US + PyDateTime_DELTA_GET_SECONDS(ahead) * INT64_C(1000000) +
           PyDateTime_DELTA_GET_MICROSECONDS(ahead);
    Py_DECREF(ahead);
    return true;
}

/* ---- Decimals: 128 bits, by two functions of _schema.py ---- */

static PyObject *decimal_in, *decimal_out;

static PyObject *decimal_from(const unsigned char *p, uint8_t scale) {
    PyObject *number = _PyLong_FromByteArray(p, 16, 1, 1);
    PyObject *v = number ? PyObject_CallFunction(decimal_in, "Oi", number, scale) : NULL;
    Py_XDECREF(number);
    return v;
}

static bool decimal_of(PyObject *v, const shape *s, weir_dec128 *to) {
    PyObject *number = PyObject_CallFunction(decimal_out, "Oii", v, s->precision, s->scale);
    int failed = !number || _PyLong_AsByteArray((PyLongObject *)number, (unsigned char *)to, 16, 1, 1, 1);
    Py_XDECREF(number);
    return !failed;
}

/* ---- Scalars from Python ---- */

typedef struct scalar {
    union {
        int64_t i;
        double f;
        weir_bytes b; /* lives as long as its object */
        weir_dec128 d;
    };
} scalar;

static bool scalar_integer(const shape *s, PyObject *v, int64_t *to) {
    static const struct { int64_t least, most; const char *name; } range[] = {
        [WEIR_INT8] = {INT8_MIN, INT8_MAX, "int8"}, [WEIR_INT16] = {INT16_MIN, INT16_MAX, "int16"}, [WEIR_INT32] = {INT32_MIN, INT32_MAX, "int32"}};
    if (!PyLong_Check(v)) return PyErr_Format(PyExc_TypeError, "expected int, got %s", Py_TYPE(v)->tp_name), false;
    *to = PyLong_AsLongLong(v);
    if (*to == -1 && PyErr_Occurred()) {
        PyErr_Clear();
        return PyErr_SetString(PyExc_OverflowError, "the int does not fit in 64 bits"), false;
    }
    if (s->kind >= WEIR_INT64 || (*to >= range[s->kind].least && *to <= range[s->kind].most)) return true;
    return PyErr_Format(PyExc_OverflowError, "%lld is out of range for %s", (long long)*to, range[s->kind].name), false;
}

static bool scalar_of(const shape *s, PyObject *v, scalar *to) {
    Py_ssize_t n;
    switch (s->kind) {
    case WEIR_BOOL:
        if (!PyBool_Check(v)) return PyErr_Format(PyExc_TypeError, "expected bool, got %s", Py_TYPE(v)->tp_name), false;
        to->i = v == Py_True;
        return true;
    case WEIR_FLOAT32:
    case WEIR_FLOAT64:
        if (!PyFloat_Check(v) && !PyLong_Check(v)) return PyErr_Format(PyExc_TypeError, "expected float, got %s", Py_TYPE(v)->tp_name), false;
        to->f = PyFloat_AsDouble(v);
        return to->f != -1 || !PyErr_Occurred();
    case WEIR_DECIMAL: return decimal_of(v, s, &to->d);
    case WEIR_UTF8:
        if (!PyUnicode_Check(v)) return PyErr_Format(PyExc_TypeError, "expected str, got %s", Py_TYPE(v)->tp_name), false;
        if (PyUnicode_IS_COMPACT_ASCII(v)) to->b.p = (const char *)((PyASCIIObject *)v + 1), n = PyUnicode_GET_LENGTH(v);
        else to->b.p = PyUnicode_AsUTF8AndSize(v, &n);
        to->b.n = (uint32_t)n;
        return to->b.p != NULL;
    case WEIR_BINARY:
        if (!PyBytes_Check(v)) return PyErr_Format(PyExc_TypeError, "expected bytes, got %s", Py_TYPE(v)->tp_name), false;
        to->b = weirp_span(PyBytes_AS_STRING(v), (uint32_t)PyBytes_GET_SIZE(v));
        return true;
    case WEIR_DATE32:
        if (!PyDate_Check(v) || PyDateTime_Check(v)) return PyErr_Format(PyExc_TypeError, "expected date, got %s", Py_TYPE(v)->tp_name), false;
        to->i = days_of(PyDateTime_GET_YEAR(v), PyDateTime_GET_MONTH(v), PyDateTime_GET_DAY(v));
        return true;
    case WEIR_TIMESTAMP: return time_of(v, &to->i);
    default: return scalar_integer(s, v, &to->i);
    }
}

/* Adds the name of the invalid member to the exception. */
static void blame(PyObject *name) {
    PyObject *type, *v, *trace;
    PyErr_Fetch(&type, &v, &trace);
    if (v && type && (PyErr_GivenExceptionMatches(type, PyExc_TypeError) || PyErr_GivenExceptionMatches(type, PyExc_ValueError) ||
                      PyErr_GivenExceptionMatches(type, PyExc_OverflowError))) {
        PyErr_NormalizeException(&type, &v, &trace);
        /* A UnicodeError cannot be constructed from a message alone. */
        PyErr_Format(PyErr_GivenExceptionMatches(type, PyExc_UnicodeError) ? PyExc_ValueError : type, "%U: %S", name, v);
        Py_DECREF(type);
        Py_DECREF(v);
        Py_XDECREF(trace);
    } else {
        PyErr_Restore(type, v, trace);
    }
}

static bool missing(const shape *s) {
    if (!s->nullable) PyErr_SetString(PyExc_TypeError, "got None for a non-nullable value; add `| None` to its type");
    return s->nullable;
}

SCRIPT_INLINE bool is_instance(const shape *s, PyObject *v) {
    if (Py_IS_TYPE(v, s->cls) || PyType_IsSubtype(Py_TYPE(v), s->cls)) return true;
    PyErr_Format(PyExc_TypeError, "expected %s, got %s", s->cls->tp_name, Py_TYPE(v)->tp_name);
    return false;
}

/* ---- Columns ---- */

/* Returns value i of a column. The host validates its frames, but offsets are checked again because they are addresses. */
static PyObject *column_get(const weir_col *k, uint32_t i, const shape *s) {
    if (s->nullable && !weirp_valid(k, i)) return Py_NewRef(Py_None);
    const unsigned char *p = k->values + (size_t)i * k->width;
    uint32_t from, to;
    PyObject *v;
    switch (k->type) {
    case WEIR_BOOL: return PyBool_FromLong(k->values[i >> 3] >> (i & 7) & 1);
    case WEIR_INT8: return PyLong_FromLong(*(const int8_t *)p);
    case WEIR_INT16: return PyLong_FromLong(*(const int16_t *)(const void *)p);
    case WEIR_INT32: return PyLong_FromLong(*(const int32_t *)(const void *)p);
    case WEIR_INT64: return integer_from(*(const int64_t *)(const void *)p);
    case WEIR_FLOAT32: return PyFloat_FromDouble(*(const float *)(const void *)p);
    case WEIR_FLOAT64: return PyFloat_FromDouble(*(const double *)(const void *)p);
    case WEIR_DECIMAL: return decimal_from(p, s->scale);
    case WEIR_DATE32: return date_from(*(const int32_t *)(const void *)p);
    case WEIR_TIMESTAMP: return time_from(*(const int64_t *)(const void *)p);
    case WEIR_UTF8:
    case WEIR_BINARY:
        from = ((const uint32_t *)(const void *)p)[0];
        to = ((const uint32_t *)(const void *)p)[1];
        if (from > to || to > k->bytes_size) break;
        if (k->type == WEIR_BINARY) return PyBytes_FromStringAndSize((const char *)k->bytes + from, to - from);
        return string_from(k->bytes + from, to - from);
    case WEIR_LIST:
        if (!weir_range(k, i, &from, &to)) break;
        v = PyList_New(to - from);
        for (uint32_t at = from; v && at < to; at++) {
            PyObject *item = column_get(k + 1, at, s->kids);
            if (item) PyList_SET_ITEM(v, at - from, item);
            else Py_CLEAR(v);
        }
        return v;
    case WEIR_STRUCT:
        v = instance_new(s);
        k++;
        for (uint32_t m = 0; v && m < s->count; m++, k += k->span)
            if (!instance_set(s, v, m, column_get(k, i, &s->kids[m]))) Py_CLEAR(v);
        return instance_finish(v, s->after_input);
    case WEIR_MAP:
        if (!weir_range(k, i, &from, &to)) break;
        v = PyDict_New();
        for (uint32_t at = from; v && at < to; at++) { /* k + 1 is the struct of key and value */
            PyObject *key = column_get(k + 2, at, &s->kids[0]), *item = key ? column_get(k + 2 + k[2].span, at, &s->kids[1]) : NULL;
            if (!item || PyDict_SetItem(v, key, item)) Py_CLEAR(v);
            Py_XDECREF(key);
            Py_XDECREF(item);
        }
        return v;
    default: break;
    }
    PyErr_SetString(PyExc_SystemError, "cannot read the call: column offsets are not in ascending order");
    return NULL;
}

static PyObject *row_get(const weirp_table *t, uint32_t i, const shape *s) {
    PyObject *row = instance_new(s);
    for (uint32_t m = 0; row && m < s->count; m++) {
        const weir_col *k = &t->nodes[t->top[m]];
        PyObject *v = k->type == WEIR_INT64 && !s->kids[m].nullable ? integer_from(((const int64_t *)(const void *)k->values)[i]) : column_get(k, i, &s->kids[m]);
        if (!instance_set(s, row, m, v)) Py_CLEAR(row);
    }
    return instance_finish(row, s->after_input);
}

/* Writes a value into a nested column. */
static bool place_put(weir_place to, const shape *s, PyObject *v) {
    scalar x;
    if (v == Py_None) return missing(s);
    switch (s->kind) {
    case WEIR_LIST: {
        if (!PyList_Check(v) && !PyTuple_Check(v)) return PyErr_Format(PyExc_TypeError, "expected list, got %s", Py_TYPE(v)->tp_name), false;
        weir_present(to);
        for (Py_ssize_t i = 0; i < PySequence_Fast_GET_SIZE(v); i++)
            if (!place_put(weir_add(to), s->kids, PySequence_Fast_GET_ITEM(v, i))) return false;
        return true;
    }
    case WEIR_MAP: {
        if (!PyDict_Check(v)) return PyErr_Format(PyExc_TypeError, "expected dict, got %s", Py_TYPE(v)->tp_name), false;
        PyObject *key, *item;
        Py_ssize_t at = 0;
        weir_present(to);
        while (PyDict_Next(v, &at, &key, &item)) {
            weir_place entry = weir_add(to);
            if (!place_put(weir_member(entry, 0), &s->kids[0], key) || !place_put(weir_member(entry, 1), &s->kids[1], item)) return false;
        }
        return true;
    }
    case WEIR_STRUCT:
        if (!is_instance(s, v)) return false;
        weir_present(to);
        for (uint32_t m = 0; m < s->count; m++) {
            PyObject *item = instance_get(s, v, m);
            bool put = item && place_put(weir_member(to, m), &s->kids[m], item);
            Py_XDECREF(item);
            if (!put) return blame(s->names[m]), false;
        }
        return true;
    default: break;
    }
    if (!scalar_of(s, v, &x)) return false;
    switch (s->kind) {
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
    return true;
}

/* Writes a value into column m of a new row, whose nullable columns are initially null. */
static inline bool cell_put(weir_row to, uint32_t m, const shape *k, PyObject *v) {
    scalar x;
    if (v == Py_None) return missing(k);
    if (k->kind != WEIR_INT64 && k->kind != WEIR_TIMESTAMP && k->kind != WEIR_UTF8 && k->kind != WEIR_FLOAT64)
        return place_put(weir_cell(to, m), k, v);
    if (!scalar_of(k, v, &x)) return false;
    if (k->kind == WEIR_UTF8) weir_set_str(to, m, x.b);
    else if (k->kind == WEIR_FLOAT64) weir_set_f64(to, m, x.f);
    else weir_set_i64(to, m, x.i);
    return true;
}

static bool row_put(weir_ctx *c, uint32_t output, const shape *s, PyObject *row, const int64_t *time, uint32_t kind) {
    if (!is_instance(s, row)) return false;
    weir_row to = weir_emit(c, output);
    if (time) weir_set_time(to, *time);
    if (kind) weir_set_kind(to, kind);
    for (uint32_t m = 0; m < s->count; m++) {
        int64_t number;
        if (integer_member(s, row, m, &number)) {
            weir_set_i64(to, m, number);
            continue;
        }
        PyObject *v = instance_get(s, row, m);
        bool put = v && cell_put(to, m, &s->kids[m], v);
        Py_XDECREF(v);
        if (!put) return blame(s->names[m]), false;
    }
    return true;
}

/* ---- Vectorized functions ---- */

/* The memoryview format and the width in bytes of each numeric type. */
static const struct { const char *format; uint8_t width; } numbers[16] = {
    [WEIR_INT8] = {"b", 1}, [WEIR_INT16] = {"h", 2}, [WEIR_INT32] = {"i", 4}, [WEIR_INT64] = {"q", 8}, [WEIR_FLOAT32] = {"f", 4}, [WEIR_FLOAT64] = {"d", 8}};

/* Rows from..to of a column: a view of the frame for numbers, else a list. */
static PyObject *column_from(const weir_col *k, const shape *s, uint32_t from, uint32_t to) {
    Py_ssize_t n = to - from, width = numbers[s->kind].width;
    if (!s->nullable && width) {
        Py_buffer b = {.buf = (void *)(uintptr_t)(k->values + from * (size_t)width), .len = n * width, .itemsize = width, .readonly = 1, .ndim = 1,
                       .format = (char *)(uintptr_t)numbers[s->kind].format, .shape = &n, .strides = &width};
        return PyMemoryView_FromBuffer(&b);
    }
    PyObject *list = PyList_New(n);
    for (Py_ssize_t i = 0; list && i < n; i++) {
        PyObject *v = column_get(k, from + (uint32_t)i, s);
        if (v) PyList_SET_ITEM(list, i, v);
        else Py_CLEAR(list);
    }
    return list;
}

/* A column that a function returned: bytes if it has the frame's layout, and otherwise objects. */
typedef struct given {
    Py_buffer buffer;
    PyObject *items;
} given;

static bool given_open(given *g, const shape *s, PyObject *v, Py_ssize_t rows) {
    Py_ssize_t n = PySequence_Size(v);
    if (n < 0) return false;
    if (n != rows) return PyErr_Format(PyExc_ValueError, "got %zd values for %zd rows", n, rows), false;
    if (numbers[s->kind].width && PyObject_CheckBuffer(v)) {
        if (!PyObject_GetBuffer(v, &g->buffer, PyBUF_ND | PyBUF_FORMAT)) {
            const char *format = g->buffer.format ? g->buffer.format : "B";
            bool integer = s->kind <= WEIR_INT64 && strchr("bhilq", *format);
            if (g->buffer.ndim == 1 && (integer || *format == *numbers[s->kind].format) && g->buffer.itemsize == numbers[s->kind].width) return true;
            PyBuffer_Release(&g->buffer);
        }
        PyErr_Clear();
    }
    g->buffer.buf = NULL;
    return (g->items = PySequence_Fast(v, "a column must be a sequence")) != NULL;
}

static void given_close(given *g) {
    if (g->buffer.buf) PyBuffer_Release(&g->buffer);
    Py_XDECREF(g->items);
}

/* Writes value i of a returned column into column m of a new row. */
static inline bool given_put(const given *g, weir_row to, uint32_t m, const shape *s, uint32_t i) {
    const void *p = g->buffer.buf;
    if (!p) return cell_put(to, m, s, PySequence_Fast_GET_ITEM(g->items, i));
    switch (s->kind) {
    case WEIR_INT8: weir_set_i8(to, m, ((const int8_t *)p)[i]); break;
    case WEIR_INT16: weir_set_i16(to, m, ((const int16_t *)p)[i]); break;
    case WEIR_INT32: weir_set_i32(to, m, ((const int32_t *)p)[i]); break;
    case WEIR_INT64: weir_set_i64(to, m, ((const int64_t *)p)[i]); break;
    case WEIR_FLOAT32: weir_set_f32(to, m, ((const float *)p)[i]); break;
    default: weir_set_f64(to, m, ((const double *)p)[i]);
    }
    return true;
}

/* ---- State rows: abi/README.md, section 4 ---- */

static bool state_put(const shape *s, PyObject *v, weir_buf *to);

/* Set if an encoded value may differ from the result of decoding it. The next row of the key must then decode it, so that
   results do not depend on the boundaries of batches. */
static bool changed_by_encoding;

/* Reports whether a value, apart from its members, is decoded unchanged. More references than `owners` may be aliases. */
static bool round_trips(const shape *s, PyObject *v, Py_ssize_t owners) {
    switch (s->kind) {
    case WEIR_BOOL: return true;
    case WEIR_FLOAT32:
    case WEIR_DECIMAL: return false;
    case WEIR_FLOAT64: return PyFloat_CheckExact(v);
    case WEIR_UTF8: return PyUnicode_CheckExact(v);
    case WEIR_BINARY: return PyBytes_CheckExact(v);
    case WEIR_DATE32: return PyDate_CheckExact(v);
    case WEIR_TIMESTAMP: return PyDateTime_CheckExact(v) && PyDateTime_DATE_GET_TZINFO(v) == PyDateTime_TimeZone_UTC;
    case WEIR_LIST: return PyList_CheckExact(v) && Py_REFCNT(v) <= owners;
    case WEIR_MAP: return PyDict_CheckExact(v) && Py_REFCNT(v) <= owners;
    case WEIR_STRUCT: return Py_IS_TYPE(v, s->cls) && Py_REFCNT(v) <= owners && !s->after_input;
    default: return PyLong_CheckExact(v);
    }
}

static bool element_put(const shape *s, PyObject *v, weir_buf *to) {
    if (s->kind == WEIR_UTF8 && PyUnicode_CheckExact(v) && PyUnicode_IS_COMPACT_ASCII(v) && PyUnicode_GET_LENGTH(v) < 0x80) {
        uint32_t n = (uint32_t)PyUnicode_GET_LENGTH(v);
        if (!weirp_reserve(to, (uint64_t)to->n + 2 + n)) return PyErr_NoMemory(), false;
        unsigned char *p = to->p + to->n;
        to->n += 2 + n;
        p[0] = 1, p[1] = (unsigned char)n;
        memcpy(p + 2, (PyASCIIObject *)v + 1, n);
        return true;
    }
    unsigned char present = v != Py_None;
    if (present && !round_trips(s, v, 1)) changed_by_encoding = true;
    weir_put(to, &present, 1);
    return present ? state_put(s, v, to) : missing(s);
}

/* Writes a length-prefixed value. */
static bool nested_put(const shape *s, PyObject *v, weir_buf *to) {
    if (s->kind == WEIR_STRUCT) {
        if (!is_instance(s, v)) return false;
        for (uint32_t m = 0; m < s->count; m++) {
            int64_t number;
            if (integer_member(s, v, m, &number) && integer_field_put(to, m + 1, number)) continue;
            PyObject *item = instance_get(s, v, m);
            bool put = item != NULL;
            if (item == Py_None) {
                put = missing(&s->kids[m]);
            } else if (item) {
                if (s->after_restore || !round_trips(&s->kids[m], item, 2)) changed_by_encoding = true;
                weir_put_tag(to, m + 1, weirp_wire(s->kids[m].kind));
                put = state_put(&s->kids[m], item, to);
            }
            Py_XDECREF(item);
            if (!put) return blame(s->names[m]), false;
        }
        return true;
    }
    if (s->kind == WEIR_LIST) {
        if (!PyList_Check(v)) return PyErr_Format(PyExc_TypeError, "expected list, got %s", Py_TYPE(v)->tp_name), false;
        weir_put_uvarint(to, (uint64_t)PyList_GET_SIZE(v));
        for (Py_ssize_t i = 0; i < PyList_GET_SIZE(v); i++)
            if (!element_put(s->kids, PyList_GET_ITEM(v, i), to)) return false;
        return true;
    }
    if (!PyDict_Check(v)) return PyErr_Format(PyExc_TypeError, "expected dict, got %s", Py_TYPE(v)->tp_name), false;
    PyObject *keys = PyMapping_Keys(v); /* in the order of iteration, also for an OrderedDict */
    bool put = keys != NULL;
    if (put) weir_put_uvarint(to, (uint64_t)PyList_GET_SIZE(keys));
    for (Py_ssize_t i = 0; put && i < PyList_GET_SIZE(keys); i++) {
        PyObject *key = PyList_GET_ITEM(keys, i), *item = PyDict_GetItemWithError(v, key);
        if (!item && !PyErr_Occurred()) PyErr_SetObject(PyExc_KeyError, key);
        put = item && element_put(&s->kids[0], key, to) && element_put(&s->kids[1], item, to);
    }
    Py_XDECREF(keys);
    return put;
}

static bool state_put(const shape *s, PyObject *v, weir_buf *to) {
    if (s->kind >= WEIR_LIST) {
        uint32_t at = to->n;
        weir_put_uvarint(to, 0); /* the length, which usually fits in this byte */
        if (!nested_put(s, v, to)) return false;
        uint32_t n = to->n - at - 1, width = (uint32_t)(38 - __builtin_clz(n | 1)) / 7;
        if (to->failed || !weirp_reserve(to, (uint64_t)to->n + 10)) return to->failed = false, PyErr_NoMemory(), false;
        if (width > 1) memmove(to->p + at + width, to->p + at + 1, n);
        to->n = at;
        weir_put_uvarint(to, n);
        to->n += n;
        return true;
    }
    scalar x;
    if (!scalar_of(s, v, &x)) return false;
    float f = (float)x.f;
    switch (s->kind) {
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
    return true;
}

static PyObject *unreadable(void) {
    if (!PyErr_Occurred()) PyErr_SetString(PyExc_ValueError, "the stored state has a different type; rename the field whose type changed");
    return NULL;
}

/* Reads the value with a wire type at *at. It also accepts integers and floats that are narrower than declared. */
static PyObject *state_get(const shape *s, uint32_t wire, weir_bytes *at);

/* An absent member is None, unless it is not nullable: it was then added later, and gets its default from `fresh`. */
static PyObject *struct_get(const shape *s, weir_bytes row) {
    PyObject *o = instance_new(s), *fresh = NULL;
    uint32_t m = 0, id, wire;
    while (o && m < s->count) {
        int64_t number;
        if (s->kids[m].kind == WEIR_INT64 && integer_field_take(&row, m + 1, &number)) {
            if (!instance_set(s, o, m++, integer_from(number))) break;
            continue;
        }
        weir_bytes before = row;
        bool tagged = row.n && weir_take_tag(&row, &id, &wire);
        if (row.n != before.n && !tagged) return Py_DECREF(o), unreadable();
        if (tagged && id <= m) { /* impossible, because IDs ascend */
            Py_DECREF(o);
            return unreadable();
        }
        if (tagged && id == m + 1) {
            PyObject *v = state_get(&s->kids[m], wire, &row);
            if (!instance_set(s, o, m++, v)) return Py_DECREF(o), unreadable();
            continue;
        }
        row = before;
        PyObject *v;
        if (s->fresh && !s->kids[m].nullable) {
            if (!fresh && !(fresh = PyObject_CallNoArgs(s->fresh))) break;
            v = instance_get(s, fresh, m);
        } else {
            v = Py_NewRef(Py_None);
        }
        if (!instance_set(s, o, m++, v)) break;
    }
    Py_XDECREF(fresh);
    if (PyErr_Occurred()) Py_CLEAR(o);
    return instance_finish(o, s->after_restore);
}

static PyObject *element_get(const shape *s, weir_bytes *at) {
    const unsigned char *p = (const unsigned char *)at->p;
    if (s->kind == WEIR_UTF8 && at->n >= 2 && p[0] && p[1] < 0x80 && p[1] <= at->n - 2) {
        at->p += 2 + p[1], at->n -= 2 + p[1];
        return string_from(p + 2, p[1]);
    }
    if (!at->n) return unreadable();
    at->n--;
    return *at->p++ ? state_get(s, weirp_wire(s->kind), at) : Py_NewRef(Py_None);
}

static PyObject *nested_get(const shape *s, weir_bytes inner) {
    uint64_t n;
    if (s->kind == WEIR_STRUCT) return struct_get(s, inner);
    if (!weir_take_uvarint(&inner, &n) || n > inner.n) return unreadable();
    if (s->kind == WEIR_LIST) {
        PyObject *list = PyList_New((Py_ssize_t)n);
        for (uint32_t i = 0; list && i < n; i++) {
            PyObject *item = element_get(s->kids, &inner);
            if (item) PyList_SET_ITEM(list, i, item);
            else Py_CLEAR(list);
        }
        return list;
    }
    PyObject *v = PyDict_New();
    for (; v && n; n--) {
        PyObject *a = element_get(&s->kids[0], &inner), *b = a ? element_get(&s->kids[1], &inner) : NULL;
        int failed = !b || PyDict_SetItem(v, a, b);
        Py_XDECREF(a);
        Py_XDECREF(b);
        if (failed) Py_CLEAR(v);
    }
    return v;
}

static PyObject *state_get(const shape *s, uint32_t wire, weir_bytes *at) {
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
        case WEIR_BOOL: return PyBool_FromLong(i != 0);
        case WEIR_DATE32: return date_from(i);
        case WEIR_TIMESTAMP: return time_from(i);
        case WEIR_INT8:
        case WEIR_INT16:
        case WEIR_INT32:
        case WEIR_INT64: return integer_from(i);
        default: return unreadable();
        }
    case WEIR_WIRE_FIXED32:
        if (!weirp_take_raw(at, &f, 4) || (s->kind != WEIR_FLOAT32 && s->kind != WEIR_FLOAT64)) break;
        return PyFloat_FromDouble(f);
    case WEIR_WIRE_FIXED64:
        if (!weirp_take_raw(at, &d, 8) || s->kind != WEIR_FLOAT64) break;
        return PyFloat_FromDouble(d);
    case WEIR_WIRE_DECIMAL:
        if (!weir_take_uvarint(at, &scale) || !weirp_take_raw(at, n, 16) || s->kind != WEIR_DECIMAL) break;
        return decimal_from(n, (uint8_t)scale);
    case WEIR_WIRE_BYTES:
        if (!weir_take_bytes(at, &b)) break;
        if (s->kind == WEIR_UTF8) return string_from((const unsigned char *)b.p, b.n);
        if (s->kind == WEIR_BINARY) return PyBytes_FromStringAndSize(b.p, b.n);
        if (s->kind >= WEIR_LIST) return nested_get(s, b);
        break;
    default: break;
    }
    return unreadable();
}

/* ---- Map keys: canonical bytes, section 3 ---- */

static bool mapkey_of(const shape *s, PyObject *v, weir_mapkey *k) {
    scalar x;
    if (!scalar_of(s, v, &x)) return false;
    if (s->kind == WEIR_UTF8 || s->kind == WEIR_BINARY) weir_mapkey_bytes(k, x.b);
    else if (s->kind == WEIR_BOOL) weir_mapkey_bool(k, x.i);
    else weir_mapkey_i64(k, x.i);
    if (k->bad) PyErr_SetString(PyExc_ValueError, "a map key exceeds 4096 bytes");
    return !k->bad;
}

static PyObject *mapkey_from(const shape *s, weir_bytes b) {
    if (!b.n) return unreadable();
    b.p++, b.n--; /* the marker of a non-null value */
    if (s->kind == WEIR_UTF8) return PyUnicode_FromStringAndSize(b.p, b.n);
    if (s->kind == WEIR_BINARY) return PyBytes_FromStringAndSize(b.p, b.n);
    if (s->kind == WEIR_BOOL) return PyBool_FromLong(b.n && *b.p);
    if (b.n != 8) return unreadable();
    uint64_t u = 0;
    for (int i = 0; i < 8; i++) u = u << 8 | (unsigned char)b.p[i];
    int64_t v = (int64_t)(u ^ UINT64_C(1) << 63);
    if (s->kind == WEIR_DATE32) return date_from(v);
    return s->kind == WEIR_TIMESTAMP ? time_from(v) : PyLong_FromLongLong(v);
}
