package weir.runtime;

import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import weir.Address;
import weir.Endpoint;
import weir.EndpointException;
import weir.EndpointResponse;
import weir.Pending;
import weir.Signal;
import weir.StepException;
import weir.Steps;

/** Issues the requests and other steps of the running handler, and reads their responses. */
public final class Journal implements Steps {
    private static final byte[] EMPTY = {};

    private final Completions completions;
    private final Project project;

    Journal(Completions completions, Project project) {
        this.completions = completions;
        this.project = project;
    }

    private <T> Pending<T> startStep(Exchange request, Function<Exchange, T> decode) {
        return completions.start(request, new Completions.Step<T>(completions) {
            @Override
            T result(Exchange completion) {
                check(completion);
                return decode.apply(completion);
            }
        });
    }

    /** Throws the failure of a step, if it has one. */
    void check(Exchange e) {
        String code = e.text("code");
        if (code.isEmpty()) {
            return;
        }
        StepException.Reason failed = code.equals("canceled") ? StepException.Reason.CANCELED : StepException.Reason.FAILED;
        StepException.Effect effect = switch (e.text("effect")) {
            case "not_sent" -> StepException.Effect.NOT_SENT;
            case "completed" -> StepException.Effect.COMPLETED;
            case "unknown" -> StepException.Effect.UNKNOWN;
            default -> null;
        };
        throw new StepException(code.equals("timeout") ? StepException.Reason.TIMED_OUT : failed, e.text("error"), effect,
                effect == StepException.Effect.COMPLETED ? new Received(e) : null);
    }

    private <M> M message(String what, Exchange e, Class<M> type) {
        String expected = Post.typenameOf(project, type);
        if (!e.text("typename").equals(expected)) {
            throw new IllegalStateException("received " + what + " of type " + e.text("typename") + ", expected " + expected);
        }
        return Post.decode(project, type, e.body);
    }

    private static Long millis(Duration timeout) {
        return timeout == null ? null : Long.valueOf(timeout.toMillis());
    }

    @Override
    public <R> R call(Address to, Object message, Class<R> reply, Duration timeout) {
        return startCall(to, message, reply, timeout).await();
    }

    @Override
    public <R> Pending<R> startCall(Address to, Object message, Class<R> reply, Duration timeout) {
        return startStep(new Exchange(Post.encode(project, message), "step", "call", "type", to.type(), "id", to.id(),
                "typename", Post.typename(project, message), "ms", millis(timeout)), e -> message("a reply", e, reply));
    }

    @Override
    public void sleep(Duration duration) {
        startSleep(duration).await();
    }

    @Override
    public Pending<Void> startSleep(Duration duration) {
        return startStep(new Exchange(EMPTY, "step", "sleep", "ms", duration.toMillis()), e -> null);
    }

    @Override
    public Pending<Void> startSleepUntil(Instant time) {
        return startStep(new Exchange(EMPTY, "step", "sleep", "until", Times.micros(time)), e -> null);
    }

    @Override
    public int race(List<? extends Pending<?>> steps) {
        return completions.race(steps);
    }

    @Override
    public void continueAsNew(Object message) {
        issueValue("continue", message);
    }

    @Override
    public void publish(Object progress) {
        issueValue("publish", progress);
    }

    private void issueValue(String request, Object value) {
        completions.issue(new Exchange(Post.encode(project, value), "step", request, "typename", Post.typename(project, value)).encode());
    }

    @Override
    public <P> P progress(Class<P> type) {
        Exchange e = completions.response(completions.issue(new Exchange(EMPTY, "step", "progress").encode()));
        return e.text("typename").isEmpty() ? null : message("progress", e, type);
    }

    /** Returns the signal for a message class. */
    public <M> Signal<M> signal(Class<M> type) {
        return new Signal<>() {
            @Override
            public M await(Duration timeout) {
                return start(timeout).await();
            }

            @Override
            public Pending<M> start(Duration timeout) {
                SignalStep<M> step = new SignalStep<>(completions, Journal.this, project, type, timeout);
                step.activate();
                return step;
            }
        };
    }

    /** Returns the endpoint with a name. */
    public Endpoint endpoint(String name) {
        return new Endpoint() {
            @Override
            public EndpointResponse get(String path) {
                return start("GET", path, Map.of(), EMPTY).await();
            }

            @Override
            public EndpointResponse post(String path, Object json) {
                byte[] body = json instanceof String ? Json.write(json).getBytes(StandardCharsets.UTF_8) : Post.encode(project, json);
                return start("POST", path, Map.of("content-type", "application/json"), body).await();
            }

            @Override
            public Pending<EndpointResponse> start(String method, String path, Map<String, String> headers, byte[] body) {
                return startStep(new Exchange(body, "endpoint", name, "method", method, "path", path, "headers", headers), e -> {
                    if (!e.text("error").isEmpty()) {
                        throw new EndpointException(e.text("error"), new Received(e));
                    }
                    return new Received(e);
                });
            }
        };
    }

    private final class Received implements EndpointResponse {
        private final Exchange response;

        Received(Exchange response) {
            this.response = response;
        }

        @Override
        public int status() {
            return (int) response.number("status");
        }

        @Override
        public Map<String, String> headers() {
            return response.headers();
        }

        @Override
        public byte[] body() {
            return response.body;
        }

        @Override
        public String text() {
            return new String(response.body, StandardCharsets.UTF_8);
        }

        @Override
        public <T> T json(Class<T> type) {
            return project.message(type).of(Json.parse(text()), "response");
        }
    }
}
