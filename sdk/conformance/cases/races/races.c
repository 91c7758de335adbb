#define RACES_BID weir_lit("conformance/bid")

static int64_t races_number(weir_ctx *c) {
    int64_t n = 0;
    weir_json_int(weir_str(c, WEIR_MESSAGE_VALUE), "n", &n);
    return n;
}

static weir_step races_sleep(weir_ctx *c, int64_t hours) { return weir_start_sleep(c, hours * WORKFLOWS_HOUR_MS); }

static void races_courier(weir_ctx *c) {
    weir_result result;
    if (!weir_await(c, races_sleep(c, races_number(c)), &result)) return;
    if (result.outcome == WEIR_STEP_CANCELED) weir_fail(c, "the workflow was canceled");
    else workflows_reply(c, weir_str(c, WEIR_MESSAGE_VALUE));
}

static weir_step races_call_courier(weir_ctx *c, const char *id, const char *hours) {
    return weir_start_call(c, weir_lit("conformance/courier"), weir_text(id), WORKFLOWS_JSON, weir_text(hours), WEIR_NO_TIMEOUT);
}

static void races_report_hours(weir_ctx *c, const char *event, int64_t started) {
    workflows_report(c, weir_text(event), (c->clock - started) / WEIR_HOUR);
}

static bool races_collect_bids(weir_ctx *c, int64_t deadline) {
    weir_step steps[2];
    steps[1] = weir_start_sleep_until(c, deadline);
    steps[0] = weir_start_signal(c, RACES_BID, WEIR_NO_TIMEOUT);
    for (uint32_t winner; weir_race(c, steps, 2, &winner);) {
        weir_result bid;
        int64_t n;
        if (!weir_await(c, steps[winner], &bid) || bid.outcome == WEIR_STEP_CANCELED) break;
        if (winner == 1) return true;
        bool valid = weir_json_int(bid.value, "n", &n);
        weir_release(c, steps[0]);
        if (!valid) {
            steps[0] = weir_reject_signal(c, RACES_BID, "it has no amount");
            continue;
        }
        weir_mark mark = weir_keep_mark(c);
        workflows_report(c, weir_lit("bid"), n * races_number(c));
        weir_publish(c, WORKFLOWS_JSON, workflows_json(c, weir_lit("leading"), n));
        weir_keep_rewind(c, mark);
        steps[0] = weir_start_signal(c, RACES_BID, WEIR_NO_TIMEOUT);
    }
    return false;
}

/* Runs two sequences of sleeps concurrently. */
static bool races_branches(weir_ctx *c, int64_t started) {
    struct { const char *name; int64_t next_pause; } branches[] = {{"left", 2}, {"right", 0}};
    weir_step steps[] = {races_sleep(c, 1), races_sleep(c, 2)};
    for (uint32_t running = 2, i; running;) {
        if (!weir_race(c, steps, running, &i)) return false;
        races_report_hours(c, branches[i].name, started);
        if (branches[i].next_pause) {
            steps[i] = races_sleep(c, branches[i].next_pause);
            branches[i].next_pause = 0;
        } else {
            steps[i] = steps[--running];
            branches[i] = branches[running];
        }
    }
    return true;
}

static void races_auction(weir_ctx *c) {
    if (weir_eq(weir_str(c, WEIR_MESSAGE_TYPENAME), weir_lit("conformance/peek"))) {
        weir_bytes progress;
        workflows_reply(c, weir_get_progress(c, WORKFLOWS_JSON, &progress) ? progress : workflows_json(c, weir_lit("none"), 0));
        return;
    }
    int64_t started = c->clock, rounds = ++weir_edit(workflows_count, c, 0)->n;
    weir_result result;
    uint32_t winner;
    if (!races_collect_bids(c, started + 2 * WEIR_HOUR)) return;
    if (!weir_await(c, races_sleep(c, 1), &result)) return; /* a bid during this hour belongs to the next round */
    if (races_number(c) == 1) {
        weir_continue_as_new(c, WORKFLOWS_JSON, weir_lit("{\"n\":2}"));
        return;
    }

    weir_step couriers[] = {races_call_courier(c, "slow", "{\"n\":5}"), races_call_courier(c, "fast", "{\"n\":1}"), races_sleep(c, 3)};
    if (!weir_race(c, couriers, 3, &winner)) return;
    workflows_report(c, weir_lit("fastest"), winner);
    races_report_hours(c, "fast", started);
    if (!weir_await(c, couriers[0], &result)) return;
    races_report_hours(c, "slow", started);

    if (!races_branches(c, started)) return;

    weir_step sale[] = {races_sleep(c, 1), weir_start_request(c, "ledger", "POST", weir_lit("/sales"), NULL, weir_str(c, WEIR_MESSAGE_ID))};
    if (!weir_race(c, sale, 2, &winner)) return;
    workflows_report(c, weir_lit("request"), winner);
    for (int i = 0; i < 40; i++)
        if (!weir_await(c, races_sleep(c, 1), &result)) return;
    races_report_hours(c, "long", started);
    workflows_reply(c, workflows_json(c, weir_lit("rounds"), rounds));
}

static void races_booking(weir_ctx *c) {
    weir_step steps[2];
    steps[0] = races_sleep(c, 10);
    steps[1] = races_call_courier(c, "trip", "{\"n\":5}");
    uint32_t winner;
    weir_result result;
    if (!weir_race(c, steps, 2, &winner) || !weir_await(c, steps[1], &result) || !weir_eq(result.effect, weir_lit("unknown"))) return;
    if (weir_await(c, races_sleep(c, 1), &result)) workflows_reply(c, workflows_json(c, weir_lit("undone"), races_number(c)));
}

#define RACES \
    {.name = "booking", .type = "conformance/booking", .row = races_booking, .inputs = WEIR_INPUTS(WEIR_MESSAGES), \
     .outputs = WEIR_OUTPUTS(WEIR_SENT), .workflow = true}, \
    {.name = "courier", .type = "conformance/courier", .row = races_courier, .inputs = WEIR_INPUTS(WEIR_MESSAGES), \
     .outputs = WEIR_OUTPUTS(WEIR_SENT), .workflow = true}, \
    {.name = "auction", .type = "conformance/auction", .row = races_auction, .inputs = WEIR_INPUTS(WEIR_MESSAGES), \
     .outputs = WEIR_OUTPUTS(WEIR_SENT, WEIR_EGRESS), .state = WEIR_STATES({.name = "rounds", WEIR_VALUE(workflows_count)}), \
     .workflow = true, .endpoints = "ledger", .signals = "conformance/bid", .read_only = "conformance/peek"}
