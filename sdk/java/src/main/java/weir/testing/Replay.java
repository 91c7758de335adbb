package weir.testing;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.function.Function;
import weir.Request;
import weir.Response;
import weir.runtime.Exchange;

/** The steps of one handler, which its later calls must repeat. */
final class Replay {
    /** A request, a call, a sleep or a signal. */
    static final class Step {
        final byte[] encoded;
        final Exchange request;
        Exchange response;
        Long due;
        boolean started;
        boolean withdrawn;

        Step(byte[] encoded) {
            this.encoded = encoded;
            request = Exchange.decode(encoded);
        }

        String kind() {
            return request.text("step");
        }

        @Override
        public String toString() {
            return switch (kind()) {
                case "" -> "request to " + request.text("endpoint");
                case "call" -> "call to " + request.text("type") + "/" + request.text("id");
                case "signal" -> "signal " + request.text("typename");
                default -> kind();
            };
        }
    }

    private static final int MAX_PROGRESS_BYTES = 64 << 10;

    private final Map<String, Function<Request, Response>> endpoints;
    private final boolean immediate;
    private final List<Step> completions = new ArrayList<>();
    private final List<Exchange> responses = new ArrayList<>(); // to the requests of the current call
    private int delivered;
    /** The effects containers that precede the result of the current call. */
    final List<byte[]> flushed = new ArrayList<>();
    /** The steps of the previous call that the current call has not repeated. */
    List<Step> omitted = new ArrayList<>();
    List<Step> issued = new ArrayList<>();
    Exchange progress = new Exchange(new byte[0]);
    /** The message with which the handler continues as new, or null. */
    Exchange successor;
    boolean readOnly;
    boolean abandoned;
    boolean canceled;

    /** Unless endpoints respond immediately, an application completes all steps later. */
    Replay(Map<String, Function<Request, Response>> endpoints, boolean immediate) {
        this.endpoints = endpoints;
        this.immediate = immediate;
    }

    void begin() {
        omitted = issued;
        issued = new ArrayList<>();
        responses.clear();
        flushed.clear();
        delivered = 0;
        abandoned = false;
    }

    /** Reports whether the handler waits, or has returned before its requests have completed. */
    boolean isSuspended() {
        return abandoned || issued.stream().anyMatch(s -> s.kind().isEmpty() && s.response == null);
    }

    Exchange response(int number) {
        return responses.get(number);
    }

    void complete(Step step, Exchange response) {
        step.response = response;
        completions.add(step);
    }

    void issue(byte[] encoded) {
        Exchange request = Exchange.decode(encoded);
        if (readOnly != request.text("step").equals("progress")) {
            throw new AssertionError(readOnly ? "a read-only handler cannot await, publish or continue as new" : "only a read-only handler can read the progress");
        }
        Exchange response = null;
        switch (request.text("step")) {
            case "next" -> response = nextCompletion();
            case "withdraw" -> issued.get((int) request.number("index")).withdrawn = true;
            case "continue" -> successor = request;
            case "publish" -> {
                if (request.body.length > MAX_PROGRESS_BYTES) {
                    throw new AssertionError("the progress exceeds the limit of 64 KiB");
                }
                progress = request;
            }
            case "progress" -> response = progress;
            default -> response = addStep(encoded).response;
        }
        responses.add(response);
    }

    private Step addStep(byte[] encoded) {
        Step step = omitted.stream().filter(s -> Arrays.equals(s.encoded, encoded)).findFirst().orElseGet(() -> new Step(encoded));
        if (!omitted.remove(step) && immediate && step.kind().isEmpty()) {
            complete(step, respond(step));
        }
        issued.add(step);
        return step;
    }

    private Exchange nextCompletion() {
        while (delivered < completions.size() && issued.contains(completions.get(delivered))) {
            Step step = completions.get(delivered++);
            if (!step.withdrawn) {
                step.response.head.put("index", issued.indexOf(step));
                return step.response;
            }
        }
        abandoned = true;
        return null;
    }

    /** Returns the test's response to an endpoint request. */
    Exchange respond(Step step) {
        Exchange r = step.request;
        Function<Request, Response> respond = endpoints.get(r.text("endpoint"));
        if (respond == null) {
            throw new AssertionError("the test does not answer endpoint " + r.text("endpoint") + ": call Harness.endpoint");
        }
        Request get = Request.get(r.text("path"));
        Response response = respond.apply(new Request(r.text("method"), get.url(), r.headers(), r.body, get.payload(), get.timeout(), 0));
        Map<String, String> headers = new LinkedHashMap<>();
        response.headers().forEach((name, value) -> headers.put(name.toLowerCase(Locale.ROOT), value));
        return new Exchange(response.body(), "status", response.status(), "headers", headers, "error", response.error());
    }
}
