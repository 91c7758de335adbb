/* The user-defined functions of generated queries. Package model defines what they must return. */
#define WEIR_IMPLEMENTATION
#include "../../../../sdk/c/weir.h"

static const int64_t rejected = 2;

static void triple(weir_ctx *c) { weir_set_i64(weir_emit(c, 0), 0, (int64_t)(3 * (uint64_t)weir_i64(c, 0))); }

static void strict_triple(weir_ctx *c) {
    if (weir_i64(c, 0) == rejected) weir_fail(c, "rejected argument");
    else triple(c);
}

static void request(weir_ctx *c, weir_bytes path) {
    weir_result answer;
    if (!weir_await(c, weir_start_request(c, "api", "POST", path, NULL, weir_str(c, 0)), &answer)) return;
    if (answer.status != 200) weir_fail(c, "rejected request");
    else weir_set_str(weir_emit(c, 0), 0, answer.value);
}

static void bracket(weir_ctx *c) { request(c, weir_lit("/bracket")); }
static void strict_bracket(weir_ctx *c) { request(c, weir_lit("/strict")); }
static void ticket(weir_ctx *c) { request(c, weir_lit("/ticket")); }

static void total(weir_ctx *c) {
    uint64_t sum = 0;
    if (!weir_null(c, WEIR_GROUP_STATE)) __builtin_memcpy(&sum, weir_str(c, WEIR_GROUP_STATE).p, sizeof sum);
    uint32_t n, from, to;
    const uint64_t *x = weir_items(c, WEIR_GROUP_ADD, WEIR_INT64, &n);
    for (uint32_t i = 0; i < n; i++) sum += x[i];
    x = weir_items(c, WEIR_GROUP_REMOVE, WEIR_INT64, &n);
    for (uint32_t i = 0; i < n; i++) sum -= x[i];
    const weir_col *parts = weir_column(c, WEIR_GROUP_MERGE), *states = weir_child(parts, 0);
    for (weir_range(parts, c->row, &from, &to); from < to; from++) {
        uint64_t part;
        __builtin_memcpy(&part, states->bytes + ((const uint32_t *)(const void *)states->values)[from], sizeof part);
        sum += part;
    }
    weir_row r = weir_emit(c, 0);
    weir_set_str(r, 0, (weir_bytes){(const char *)&sum, sizeof sum});
    weir_set_i64(r, 1, (int64_t)sum);
}

static void strict_total(weir_ctx *c) {
    uint32_t n;
    const int64_t *x = weir_items(c, WEIR_GROUP_ADD, WEIR_INT64, &n);
    for (uint32_t i = 0; i < n; i++) {
        if (x[i] == rejected) {
            weir_fail(c, "rejected value");
            return;
        }
    }
    total(c);
}

#define SCALAR(f) {.name = #f, WEIR_GIVES("n:int64", "int64"), .row = f}
#define AWAITING(f) {.name = #f, WEIR_GIVES("s:utf8", "utf8"), .row = f, .endpoints = "api"}
#define AGGREGATE(f) {.name = #f, WEIR_AGGREGATES("int64", "int64"), .aggregate = "removes,merges", .row = f}

WEIR_MODULE(SCALAR(triple), SCALAR(strict_triple), AWAITING(bracket), AWAITING(strict_bracket), AWAITING(ticket),
            AGGREGATE(total), AGGREGATE(strict_total));
