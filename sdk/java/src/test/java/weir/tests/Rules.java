package weir.tests;

import java.time.Duration;
import java.util.Map;
import weir.Aggregate;
import weir.Broadcast;
import weir.Flow;
import weir.Function;
import weir.Pipeline;
import weir.SharedMap;
import weir.Sink;
import weir.Source;
import weir.tests.Act.Count;
import weir.tests.Act.Event;

/** A function with broadcast rules, an aggregate, and a pipeline. */
final class Rules {
    private Rules() {}

    record Rule(String country, long most) {}

    @Function
    static Count judge(Event event, SharedMap<String, Long> limits) {
        if (event.key().equals("write")) {
            limits.clear();
        }
        Long most = limits.get(event.key());
        return most == null || event.n() <= most ? null : new Count(event.op(), event.n() - most);
    }

    @Broadcast("judge")
    static void rules(Rule rule, SharedMap<String, Long> limits) {
        limits.put(rule.country(), rule.most());
    }

    /** The mean of weighted numbers. */
    @Aggregate
    static class Mean {
        double sum;
        long weight;

        void add(double n, long weight) {
            sum += n * weight;
            this.weight += weight;
        }

        void remove(double n, long weight) {
            add(n, -weight);
        }

        void merge(Mean part) {
            sum += part.sum;
            weight += part.weight;
        }

        double result() {
            return sum / weight;
        }
    }

    @Pipeline("judged")
    static void declared(Flow flow) {
        flow.parallelism(2);
        Flow.Stream events = flow.source("events", Source.of("events", Event.class).eventTime("at", Duration.ofSeconds(5)));
        Flow.Stream rules = flow.source("rules", Source.of("rules", "country:utf8,most:int64"));
        Flow.Stream judged = flow.apply("judge", events, rules.broadcast());
        flow.sink("out", flow.operator("some", "filter", Map.of("where", "count > 1"), judged), Sink.to("out").key("key").atLeastOnce());
    }
}
