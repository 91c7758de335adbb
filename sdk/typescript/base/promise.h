/* Inspects promises for the workflows of execution.js. promisetracer.js does the same in Node.js. */

int64_t engine_settled_at(JSValueConst promise) {
    JSPromiseData *s = JS_GetOpaque(promise, JS_CLASS_PROMISE);
    return s ? s->settled_at : 0;
}

/* Returns the promise of a resolve function, or undefined for any other value. */
static JSValueConst promise_resolved_by(JSValueConst function) {
    JSPromiseFunctionData *s = JS_GetOpaque(function, JS_CLASS_PROMISE_RESOLVE_FUNCTION);
    return s ? s->promise : JS_UNDEFINED;
}

/* Returns the promise of the async function or generator that a callback resumes, or undefined for any other value. */
static JSValueConst promise_resumed_by(JSValueConst callback) {
    JSAsyncFunctionState *function = JS_GetOpaque(callback, JS_CLASS_ASYNC_FUNCTION_RESOLVE);
    if (function) return promise_resolved_by(function->resolving_funcs[0]);
    JSCFunctionDataRecord *closure = JS_GetOpaque(callback, JS_CLASS_C_FUNCTION_DATA);
    if (!closure || closure->func != js_async_generator_resolve_function) return JS_UNDEFINED;
    JSAsyncGeneratorData *generator = JS_GetOpaque(closure->data[0], JS_CLASS_ASYNC_GENERATOR);
    return list_empty(&generator->queue) ? JS_UNDEFINED : list_entry(generator->queue.next, JSAsyncGeneratorRequest, link)->promise;
}

JSValue engine_dependents(JSContext *ctx, JSValueConst promise) {
    JSPromiseData *s = JS_GetOpaque(promise, JS_CLASS_PROMISE);
    JSValue all = JS_NewArray(ctx);
    if (!s || JS_IsException(all)) return all;
    uint32_t count = 0;
    struct list_head *link;
    list_for_each(link, &s->promise_reactions[0]) {
        JSPromiseReactionData *reaction = list_entry(link, JSPromiseReactionData, link);
        JSValueConst dependent = promise_resumed_by(reaction->handler);
        BOOL awaits = !JS_IsUndefined(dependent);
        if (!awaits) dependent = promise_resolved_by(reaction->handler);
        if (JS_IsUndefined(dependent)) dependent = promise_resolved_by(reaction->resolving_funcs[0]);
        if (JS_IsUndefined(dependent)) continue;
        JSValue pair = js_create_array(ctx, 2, (JSValueConst[]){dependent, JS_NewBool(ctx, awaits)});
        if (JS_IsException(pair) || JS_DefinePropertyValueUint32(ctx, all, count++, pair, JS_PROP_C_W_E) < 0)
            return JS_FreeValue(ctx, all), JS_EXCEPTION;
    }
    return all;
}
