/* The length of a hypotenuse, by columns: what docs/internals/benchmarks.md measures for functions that give values. */
#define WEIR_IMPLEMENTATION
#include "../weir.h"

static void hypot_(weir_ctx *c, uint32_t n) {
    const double *a = weir_in_f64s(c, 0), *b = weir_in_f64s(c, 1);
    double *out = weir_out_f64s(c, 0, 0);
    for (uint32_t i = 0; i < n; i++) out[i] = __builtin_sqrt(a[i] * a[i] + b[i] * b[i]);
}

static void add(weir_ctx *c, uint32_t n) {
    const double *a = weir_in_f64s(c, 0), *b = weir_in_f64s(c, 1);
    double *out = weir_out_f64s(c, 0, 0);
    for (uint32_t i = 0; i < n; i++) out[i] = a[i] + b[i];
}

static void rows(weir_ctx *c) {
    double a = weir_f64(c, 0), b = weir_f64(c, 1);
    weir_set_f64(weir_emit(c, 0), 0, __builtin_sqrt(a * a + b * b));
}

WEIR_MODULE({.name = "hypot", WEIR_GIVES("a:float64,b:float64", "float64"), .columns = hypot_},
            {.name = "add", WEIR_GIVES("a:float64,b:float64", "float64"), .columns = add},
            {.name = "hypot_rows", WEIR_GIVES("a:float64,b:float64", "float64"), .row = rows});
