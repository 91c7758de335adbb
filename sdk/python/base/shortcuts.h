/* Part of bridge.c: replaces the methods of _handles.py and _model.py that run for every row, because the Python frame and the
 * argument tuple of such a method cost more than its work. A shortcut handles the usual arguments, and passes all others to the
 * method that it replaced. tests/projects/shortcuts compares the two. */

#define SHORTCUT(name) static PyObject *name(PyObject *self, PyObject *const *args, Py_ssize_t count, PyObject *keywords)

static Py_ssize_t number_offset; /* of the slot _Numbered._at */
static PyObject *replaced;       /* the Python methods by name */
static PyObject *model_name;     /* the string "_name" */

static inline uint32_t number_of(PyObject *handle) {
    PyObject *number = *(PyObject **)(void *)((char *)handle + number_offset);
    return number && PyLong_CheckExact(number) ? (uint32_t)PyUnstable_Long_CompactValue((PyLongObject *)number) : 0;
}

static PyObject *call_replaced(const char *name, PyObject *self, PyObject *const *args, Py_ssize_t count, PyObject *keywords) {
    PyObject *method = PyDict_GetItemString(replaced, name), *bound = method ? PyMethod_New(method, self) : PyErr_NoMemory();
    PyObject *result = bound ? PyObject_Vectorcall(bound, args, (size_t)count, keywords) : NULL;
    Py_XDECREF(bound);
    return result;
}

#define CALL_REPLACED(name) call_replaced(name, self, args, count, keywords)

SHORTCUT(shortcut_set) { return count == 1 && !keywords ? timer_change(number_of(self), args[0], true) : CALL_REPLACED("set"); }
SHORTCUT(shortcut_delete) { return count == 1 && !keywords ? timer_change(number_of(self), args[0], false) : CALL_REPLACED("delete"); }
SHORTCUT(shortcut_append) { return count == 1 && !keywords ? list_append(number_of(self), args[0]) : CALL_REPLACED("append"); }

SHORTCUT(shortcut_emit) {
    if (count < 1 || count > 2 || keywords) return CALL_REPLACED("emit");
    return emit(number_of(self), args[0], count == 2 ? args[1] : Py_None, WEIR_ROW_INSERT);
}

SHORTCUT(shortcut_get) {
    if (count < 1 || count > 2 || keywords) return CALL_REPLACED("get");
    PyObject *v = map_get(number_of(self), args[0]);
    return v == Py_None && count == 2 ? Py_NewRef(args[1]) : v;
}

SHORTCUT(shortcut_setitem) {
    if (count != 2 || keywords || args[1] == Py_None) return CALL_REPLACED("__setitem__");
    return map_put(number_of(self), args[0], args[1]);
}

/* Model._evaluate(rows, features), if all features are floats, small integers or None. */
SHORTCUT(shortcut_evaluate) {
    enum { FLOATS = 1, INTEGERS = 2, HEAD_BYTES = 8 }; /* abi/README.md, section 11 */
    static weir_buf request;
    if (count != 2 || keywords || !now || !PyLong_CheckExact(args[0]) || !(PyList_CheckExact(args[1]) || PyTuple_CheckExact(args[1])))
        return CALL_REPLACED("_evaluate");
    uint32_t n = (uint32_t)PySequence_Fast_GET_SIZE(args[1]), head[2] = {(uint32_t)PyLong_AsUnsignedLongMask(args[0]), n};
    request.n = 0;
    request.failed = false;
    weir_put(&request, head, HEAD_BYTES);
    if (!weirp_reserve(&request, HEAD_BYTES + 8 * (uint64_t)n)) return PyErr_NoMemory();
    for (PyObject **v = PySequence_Fast_ITEMS(args[1]), **end = v + n; v < end; v++, request.n += 8) {
        double x = NAN;
        if (PyFloat_CheckExact(*v)) x = PyFloat_AS_DOUBLE(*v);
        else if (PyLong_CheckExact(*v) && PyUnstable_Long_IsCompact((PyLongObject *)*v)) x = PyUnstable_Long_CompactValue((PyLongObject *)*v);
        else if (*v != Py_None) return CALL_REPLACED("_evaluate");
        memcpy(request.p + request.n, &x, 8);
    }
    PyObject *name = PyObject_GetAttr(self, model_name);
    if (!name) return NULL;
    if (PyBytes_Check(name)) weir_put(&request, PyBytes_AS_STRING(name), (uint32_t)PyBytes_GET_SIZE(name));
    Py_DECREF(name);
    weir_bytes response = request.failed ? weir_lit("") : weirp_predict(weir_buf_bytes(&request));
    if (!response.n) return PyErr_NoMemory();
    const unsigned char *p = (const unsigned char *)response.p;
    if (*p != FLOATS && *p != INTEGERS) return PyObject_CallMethod(self, "_values", "y#", p, (Py_ssize_t)response.n);
    PyObject *values = PyList_New((response.n - HEAD_BYTES) / 8);
    for (Py_ssize_t i = 0; values && i < PyList_GET_SIZE(values); i++) {
        double x;
        memcpy(&x, p + HEAD_BYTES + 8 * i, 8);
        PyObject *v = *p == FLOATS ? PyFloat_FromDouble(x) : PyLong_FromDouble(x);
        if (v) PyList_SET_ITEM(values, i, v);
        else Py_CLEAR(values);
    }
    return values;
}

/* The interpreter specializes the call of a C method only for the class that has it, so each timer class gets its own. */
static struct { const char *cls, *name; PyCFunctionFastWithKeywords call; PyMethodDef method; } shortcuts[] = {
    {"EventTimer", "set", shortcut_set}, {"EventTimer", "delete", shortcut_delete},
    {"ProcessingTimer", "set", shortcut_set}, {"ProcessingTimer", "delete", shortcut_delete},
    {"Output", "emit", shortcut_emit}, {"List", "append", shortcut_append},
    {"Map", "get", shortcut_get}, {"Map", "__setitem__", shortcut_setitem}, {"Model", "_evaluate", shortcut_evaluate}};

/* A failure ends the build, so this function does not release its references. */
static bool shortcuts_install(void) {
    PyObject *weir = PyImport_ImportModule("weir");
    if (!weir || !(replaced = PyDict_New()) || !(model_name = PyUnicode_InternFromString("_name"))) return false;
    for (uint32_t i = 0; i < sizeof shortcuts / sizeof *shortcuts; i++) {
        const char *name = shortcuts[i].name;
        shortcuts[i].method = (PyMethodDef){name, _PyCFunction_CAST(shortcuts[i].call), METH_FASTCALL | METH_KEYWORDS};
        PyObject *cls = PyObject_GetAttrString(weir, shortcuts[i].cls), *old = cls ? PyObject_GetAttrString(cls, name) : NULL;
        PyObject *method = old ? PyDescr_NewMethod((PyTypeObject *)cls, &shortcuts[i].method) : NULL;
        if (!method || PyDict_SetItemString(replaced, name, old) || PyObject_SetAttrString(cls, name, method)) return false;
    }
    PyObject *slot = PyObject_GetAttrString(PyObject_GetAttrString(weir, "Map"), "_at");
    if (!slot || PyObject_SetAttrString(PyImport_ImportModule("_weir"), "replaced", replaced)) return false;
    number_offset = ((PyMemberDescrObject *)slot)->d_member->offset;
    return true;
}
