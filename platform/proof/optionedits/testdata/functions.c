/* The functions of generated pipelines. */
#define WEIR_IMPLEMENTATION
#include "../../../../sdk/c/weir.h"

/* Tests replace the digit to create other modules. */
static const volatile char factor[] = "factor=1";

static void scaled(weir_ctx *c) { weir_set_i64(weir_emit(c, 0), 0, (factor[7] - '0') * weir_i64(c, 0)); }

static bool answered(weir_ctx *c) {
    weir_result answer;
    return weir_await(c, weir_start_request(c, "api", "GET", weir_lit("/"), NULL, weir_lit("")), &answer);
}

/* The other functions return their input when the endpoint has responded. */

static void awaited(weir_ctx *c) {
    if (answered(c)) weir_set_i64(weir_emit(c, 0), 0, weir_i64(c, 0));
}

static void awaited_rows(weir_ctx *c) {
    if (!answered(c)) return;
    weir_row r = weir_emit(c, 0);
    for (uint32_t column = 0; column < 3; column++) weir_set_i64(r, column, weir_i64(c, column));
}

#define COLUMNS "id:int64,v:int64,x:int64"

WEIR_MODULE({.name = "scaled", WEIR_GIVES("n:int64", "int64"), .row = scaled},
            {.name = "awaited", WEIR_GIVES("n:int64", "int64"), .row = awaited, .endpoints = "api"},
            {.name = "awaited_rows", .row = awaited_rows, .endpoints = "api",
             .inputs = WEIR_INPUTS({.name = "in", .columns = COLUMNS, .key = "id"}),
             .outputs = WEIR_OUTPUTS({.name = "out", .columns = COLUMNS})});
