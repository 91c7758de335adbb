/* Counts the records of a key: what docs/internals/benchmarks.md measures from Kafka to Kafka. */
#define WEIR_IMPLEMENTATION
#include "../weir.h"

typedef struct { int64_t count; } total;
WEIR_FIELDS(total, WEIR_FIELD(total, 1, count, int64));

enum { KEY, VALUE };

/* The count as eight bytes, the highest first. */
static void count_bytes(weir_ctx *c) {
    total *t = weir_edit(total, c, 0);
    uint64_t n = __builtin_bswap64((uint64_t)++t->count);
    weir_row out = weir_emit(c, 0);
    weir_set_str(out, KEY, weir_str(c, KEY));
    weir_set_str(out, VALUE, (weir_bytes){(const char *)&n, sizeof n});
}

WEIR_MODULE(
    {.name = "count_bytes", .doc = "Counts the records of a key.",
     .inputs = WEIR_INPUTS({.name = "in", .columns = "key:binary,value:binary", .key = "key"}),
     .outputs = WEIR_OUTPUTS({.name = "out", .columns = "key:binary,value:binary"}),
     .state = WEIR_STATES({.name = "total", WEIR_VALUE(total)}),
     .row = count_bytes});
