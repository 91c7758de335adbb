/* The distance between the least and the greatest value of a group, for tests of aggregates in C. */
#define WEIR_IMPLEMENTATION
#include "../../../../../../sdk/c/weir.h"

typedef struct span {
    double least, greatest;
} span;

static void take(span *s, bool *any, double v) {
    if (!*any || v < s->least) s->least = v;
    if (!*any || v > s->greatest) s->greatest = v;
    *any = true;
}

static void range(weir_ctx *c) {
    span s = {0, 0};
    bool any = !weir_null(c, WEIR_GROUP_STATE);
    if (any) __builtin_memcpy(&s, weir_str(c, WEIR_GROUP_STATE).p, sizeof s);
    uint32_t n;
    const double *x = weir_items(c, WEIR_GROUP_ADD, WEIR_FLOAT64, &n);
    for (uint32_t i = 0; i < n; i++) take(&s, &any, x[i]);
    const weir_col *parts = weir_column(c, WEIR_GROUP_MERGE), *states = weir_child(parts, 0);
    uint32_t from, to;
    for (weir_range(parts, c->row, &from, &to); from < to; from++) {
        uint32_t at = ((const uint32_t *)(const void *)states->values)[from];
        span part;
        __builtin_memcpy(&part, states->bytes + at, sizeof part);
        take(&s, &any, part.least);
        take(&s, &any, part.greatest);
    }
    weir_row r = weir_emit(c, 0);
    weir_set_str(r, 0, (weir_bytes){(const char *)&s, sizeof s});
    weir_set_f64(r, 1, s.greatest - s.least);
}

WEIR_MODULE({.name = "range", WEIR_AGGREGATES("float64", "float64"), .aggregate = "merges", .row = range});
