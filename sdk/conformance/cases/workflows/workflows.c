typedef struct { int64_t n; } workflows_count;
WEIR_FIELDS(workflows_count, WEIR_FIELD(workflows_count, 1, n, int64));

#define WORKFLOWS_JSON weir_lit("io.weir/json")
enum { WORKFLOWS_HOUR_MS = 60 * 60 * 1000 };

/* Returns {"amount":n} or, with an event, {"event":"...","n":n}. It is valid until the call ends. */
static weir_bytes workflows_json(weir_ctx *c, weir_bytes event, int64_t n) {
    weir_buf b = {0};
    weir_put_text(&b, event.n ? "{\"event\":\"" : "{\"amount\":");
    weir_put(&b, event.p, event.n);
    weir_put_text(&b, event.n ? "\",\"n\":" : n < 0 ? "-" : "");
    char digits[20];
    uint32_t at = sizeof digits;
    do digits[--at] = (char)('0' + (n < 0 ? -(n % 10) : n % 10));
    while (n /= 10);
    weir_put(&b, digits + at, (uint32_t)sizeof digits - at);
    weir_put_text(&b, "}");
    weir_bytes text = weir_keep(c, weir_buf_bytes(&b));
    weir_buf_free(&b);
    return text;
}

static int64_t workflows_amount(weir_bytes json) {
    int64_t amount = 0;
    weir_json_int(json, "amount", &amount);
    return amount;
}

static void workflows_reply(weir_ctx *c, weir_bytes json) {
    weir_send(c, weir_str(c, WEIR_MESSAGE_CALLER_TYPE), weir_str(c, WEIR_MESSAGE_CALLER_ID), WORKFLOWS_JSON, json);
}

static void workflows_bank(weir_ctx *c) {
    int64_t amount = workflows_amount(weir_str(c, WEIR_MESSAGE_VALUE));
    if (amount > 100) weir_fail(c, "the amount is too high");
    else workflows_reply(c, workflows_json(c, weir_lit(""), weir_edit(workflows_count, c, 0)->n += amount));
}

static void workflows_report(weir_ctx *c, weir_bytes event, int64_t n) {
    weir_row out = weir_emit(c, 1);
    weir_set_str(out, WEIR_EGRESS_NAME, weir_lit("conformance/events"));
    weir_set_str(out, WEIR_EGRESS_TYPENAME, WORKFLOWS_JSON);
    weir_set_str(out, WEIR_EGRESS_KEY, weir_str(c, WEIR_MESSAGE_ID));
    weir_set_str(out, WEIR_EGRESS_VALUE, workflows_json(c, event, n));
}

static weir_step workflows_charge(weir_ctx *c, int64_t amount) {
    weir_bytes money = workflows_json(c, weir_lit(""), amount);
    return weir_start_call(c, weir_lit("conformance/bank"), weir_str(c, WEIR_MESSAGE_ID), WORKFLOWS_JSON, money, WEIR_NO_TIMEOUT);
}

static void workflows_order(weir_ctx *c) {
    workflows_count *shipped = weir_edit(workflows_count, c, 0);
    if (weir_eq(weir_str(c, WEIR_MESSAGE_TYPENAME), weir_lit("conformance/status"))) {
        workflows_reply(c, workflows_json(c, weir_lit("shipped"), shipped->n));
        return;
    }
    int64_t amount = workflows_amount(weir_str(c, WEIR_MESSAGE_VALUE)), started = c->clock;
    weir_result charged, approval, result;
    workflows_report(c, weir_lit("accepted"), amount);
    if (!weir_await(c, workflows_charge(c, amount), &charged)) return;
    if (charged.outcome != WEIR_COMPLETED) {
        workflows_report(c, weir_lit("declined"), 0);
        return;
    }
    if (!weir_await(c, weir_start_signal(c, weir_lit("conformance/approval"), 72 * WORKFLOWS_HOUR_MS), &approval)) return;
    while (approval.outcome == WEIR_COMPLETED && !weir_json_str(c, approval.value, "by").n) {
        if (!weir_await(c, weir_reject_signal(c, weir_lit("conformance/approval"), "it has no approver"), &approval)) return;
    }
    if (approval.outcome != WEIR_COMPLETED) {
        if (weir_await(c, workflows_charge(c, -amount), &result)) workflows_report(c, weir_lit("expired"), workflows_amount(result.value));
        return;
    }
    workflows_report(c, weir_json_str(c, approval.value, "by"), workflows_amount(charged.value));
    shipped->n++;
    if (!weir_await(c, weir_start_sleep(c, WORKFLOWS_HOUR_MS), &result)) return;
    if (!weir_await(c, weir_start_request(c, "shipping", "POST", weir_lit("/parcels"), NULL, weir_str(c, WEIR_MESSAGE_ID)), &result)) return;
    workflows_report(c, result.value, (c->clock - started) / 1000 / WORKFLOWS_HOUR_MS);
}

#define WORKFLOWS \
    {.name = "bank", .type = "conformance/bank", .row = workflows_bank, .inputs = WEIR_INPUTS(WEIR_MESSAGES), \
     .outputs = WEIR_OUTPUTS(WEIR_SENT), .state = WEIR_STATES({.name = "balance", WEIR_VALUE(workflows_count)})}, \
    {.name = "order", .type = "conformance/order", .row = workflows_order, .inputs = WEIR_INPUTS(WEIR_MESSAGES), \
     .outputs = WEIR_OUTPUTS(WEIR_SENT, WEIR_EGRESS), .state = WEIR_STATES({.name = "shipped", WEIR_VALUE(workflows_count)}), \
     .workflow = true, .endpoints = "shipping", .signals = "conformance/approval", .read_only = "conformance/status"}
