/* V8 passes the later element to a comparator first, and moves it only if the result is negative. Doing the same gives ties
 * the order that they have in Node.js if the comparator never returns 0, as in a < b ? -1 : 1. */
static int compare_elements(const void *a, const void *b, void *opaque) {
    struct array_sort_context *sort = opaque;
    const ValueSlot *later = a, *earlier = b;
    if (!sort->has_method || sort->exception || later->pos == earlier->pos) return js_array_cmp_generic(a, b, opaque);
    if (later->pos < earlier->pos) return -compare_elements(b, a, opaque);
    JSValue result = JS_Call(sort->ctx, sort->method, JS_UNDEFINED, 2, (JSValueConst[]){later->val, earlier->val});
    /* A comparator such as a > b leaves the array unsorted in V8, but released functions can rely on it. */
    if (JS_IsBool(result)) return JS_VALUE_GET_BOOL(result) ? 1 : -js_array_cmp_generic(b, a, opaque);
    double order;
    if (JS_IsException(result) || JS_ToFloat64Free(sort->ctx, &order, result) < 0) {
        sort->exception = 1;
        return 0;
    }
    return order < 0 ? -1 : 1;
}
