/* What engine.c adds to the API of QuickJS. */
#include "quickjs.h"

/* Returns a runtime that uses the allocator of engine.c. */
JSRuntime *engine_new_runtime(void);

/* Returns a string of ASCII or Latin-1 characters. */
JSValue engine_new_ascii(JSContext *ctx, const char *p, uint32_t n);

/* Appends to a new array that no script can reach, and takes ownership of v, which can be an exception. Returns 0 if it fails. */
int engine_push(JSContext *ctx, JSValueConst array, JSValue v);

/* Returns the elements of an array without holes, or NULL for any other value. They move when JavaScript runs. */
const JSValue *engine_elements(JSValueConst v, uint32_t *count);

/* Returns an object that inherits the methods of all iterators. */
JSValue engine_new_iterator(JSContext *ctx);

/* Returns the result of an iterator's next method, and takes ownership of v. */
JSValue engine_new_step(JSContext *ctx, JSValue v, int done);

/* A model is a plain object with data properties that no script can reach. Objects that get the same properties in the
 * same order share its layout, so their values can be accessed by position. */

/* Returns an object like the model, whose properties are undefined. */
JSValue engine_new_like(JSContext *ctx, JSValueConst model);

/* Returns the property values of an object like the model, or NULL for any other value. They move when JavaScript runs. */
JSValue *engine_values(JSValueConst v, JSValueConst model);

/* These functions implement settledAt and dependents of Host in host.js. */
int64_t engine_settled_at(JSValueConst promise);
JSValue engine_dependents(JSContext *ctx, JSValueConst promise);

/* A function on the interpreter's stack. */
typedef struct engine_frame {
    const void *name; /* NULL if it has none */
    uint32_t name_length, name_width;
    const char *file; /* NULL for a built-in function */
    int line, column;
    const void *position; /* of engine_next_frame; initially NULL */
} engine_frame;

/* Advances to the next frame, starting with the innermost, and returns 0 after the last. It modifies only the frame. */
int engine_next_frame(JSContext *ctx, engine_frame *frame);
