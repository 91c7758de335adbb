package weir.runtime;

import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Map;
import weir.Address;
import weir.Endpoint;
import weir.EndpointException;
import weir.EndpointResponse;
import weir.Pending;
import weir.Signal;
import weir.StepException;
import weir.Steps;
import weir.Suspended;

/** Issues the requests and other steps of the running handler, and reads their responses. */
public final class Journal implements Steps {
    private static final byte[] EMPTY = {};

    private final Host host;
    private final Project project;
    private final Frame frame;
    private int issued;
    /** Whether the handler has waited for a missing response. It cannot send anything from then on. */
    boolean suspended;

    Journal(Host host, Project project, Frame frame) {
        this.host = host;
        this.project = project;
        this.frame = frame;
    }

    void begin() {
        issued = 0;
        suspended = false;
    }

    private int issue(Exchange request) {
        if (suspended) {
            throw new Suspended();
        }
        Buffer encoded = new Buffer();
        encoded.fill(request.encode());
        host.append(Exchange.JOURNAL, 0, encoded);
        return issued++;
    }

    private Exchange response(int number) {
        Buffer key = new Buffer();
        Buffer encoded = new Buffer();
        key.put32(number);
        if (!host.get(Exchange.JOURNAL, 0, key, encoded)) {
            suspended = true;
            throw new Suspended();
        }
        return Exchange.decode(encoded.copy());
    }

    private Exchange outcome(int number) {
        Exchange e = response(number);
        long time = e.number("time");
        if (time != 0 && time > frame.clock) {
            frame.clock = time;
            if (e.flag("clock")) {
                issue(new Exchange(Long.toString(time).getBytes(StandardCharsets.UTF_8), "step", "clock"));
            }
        }
        String code = e.text("code");
        if (code.isEmpty()) {
            return e;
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

    private <M> M message(int number, Class<M> type) {
        Exchange e = outcome(number);
        String expected = Post.typenameOf(project, type);
        if (!e.text("typename").equals(expected)) {
            throw new IllegalStateException("received a reply of type " + e.text("typename") + ", expected " + expected);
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
        int number = issue(new Exchange(Post.encode(project, message), "step", "call", "type", to.type(), "id", to.id(),
                "typename", Post.typename(project, message), "ms", millis(timeout)));
        return () -> message(number, reply);
    }

    @Override
    public void sleep(Duration duration) {
        outcome(issue(new Exchange(EMPTY, "step", "sleep", "ms", duration.toMillis())));
    }

    /** Returns the signal for a message class. */
    public <M> Signal<M> signal(Class<M> type) {
        return timeout -> {
            String typename = Post.typenameOf(project, type);
            String invalid = null;
            while (true) {
                Exchange e = outcome(issue(new Exchange(EMPTY, "step", "signal", "typename", typename, "ms", millis(timeout), "invalid", invalid)));
                try {
                    return Post.decode(project, type, e.body);
                } catch (RuntimeException failure) {
                    invalid = "read a message of type " + typename + ": " + failure.getMessage();
                }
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
                int number = issue(new Exchange(body, "endpoint", name, "method", method, "path", path, "headers", headers));
                return () -> {
                    Exchange e = outcome(number);
                    if (!e.text("error").isEmpty()) {
                        throw new EndpointException(e.text("error"), new Received(e));
                    }
                    return new Received(e);
                };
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
