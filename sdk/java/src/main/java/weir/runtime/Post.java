package weir.runtime;

import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Base64;
import java.util.LinkedHashMap;
import java.util.Map;
import weir.Address;
import weir.Egress;
import weir.Http;
import weir.Mail;
import weir.Response;
import weir.runtime.Letter.Asked;
import weir.runtime.Letter.Given;
import weir.runtime.Letter.Received;
import weir.runtime.Letter.Sent;

/** The current message of a stateful function, and the messages that it sends. */
public final class Post implements Mail {
    /** The type name of responses to requests. */
    public static final String ANSWER = "io.weir/answer";

    private static final String TEXT = "io.weir/text";
    private static final String BYTES = "io.weir/bytes";

    private final Operator of;
    private final Project project;
    private final String type;
    private final String[] handled;
    private final Port<Sent> sent;
    private Received now;
    private Map<String, Object> answer;

    /** Takes the type names that have handlers. For responses, that is {@link #ANSWER}, a space and their name. */
    Post(Operator of, Project project, String type, Port<Sent> sent, String... handled) {
        this.of = of;
        this.project = project;
        this.type = type;
        this.sent = sent;
        this.handled = handled;
    }

    /** Opens the message in a row, and returns the index of its handler. */
    public int open(int i) {
        now = Letter.RECEIVED.readFields(of.in, 0, i);
        String wanted = now.typename();
        if (wanted.equals(ANSWER)) {
            answer = Json.members(Json.parse(text()));
            wanted += " " + answer.get("handler");
        }
        for (int k = 0; k < handled.length; k++) {
            if (handled[k].equals(wanted)) {
                return k;
            }
        }
        throw new Refusal(Abi.CODE_USER, "no handler for messages of type " + wanted + "; handled types: " + String.join(", ", handled));
    }

    private byte[] value() {
        return now.value() == null ? new byte[0] : now.value();
    }

    /** The message as a string. */
    public String text() {
        return new String(value(), StandardCharsets.UTF_8);
    }

    /** The message as bytes. */
    public byte[] bytes() {
        return value();
    }

    /** The message as an object. */
    public <T> T message(Shape<T> shape) {
        return decode(shape, value());
    }

    static <T> T decode(Shape<T> shape, byte[] value) {
        return shape.of(value.length == 0 ? Map.of() : Json.parse(new String(value, StandardCharsets.UTF_8)), "message");
    }

    /** The response to a request. */
    public Response response() {
        Map<String, String> headers = new LinkedHashMap<>();
        if (answer.get("headers") != null) {
            Json.members(answer.get("headers")).forEach((name, v) -> headers.put(name, String.valueOf(v)));
        }
        long status = answer.get("status") instanceof Long n ? n : 0;
        String error = answer.get("error") instanceof String why ? why : "";
        return new Response((int) status, headers, decoded("body"), decoded("payload"), error);
    }

    private byte[] decoded(String member) {
        return answer.get(member) instanceof String text ? Base64.getDecoder().decode(text) : new byte[0];
    }

    /** Returns the type name of a message. */
    static String typename(Project project, Object message) {
        return typenameOf(project, message.getClass());
    }

    static String typenameOf(Project project, Class<?> type) {
        return type == String.class ? TEXT : type == byte[].class ? BYTES : project.message(type).typename();
    }

    @SuppressWarnings("unchecked") // the class has been compared
    static <M> M decode(Project project, Class<M> type, byte[] value) {
        if (type == String.class) {
            return (M) new String(value, StandardCharsets.UTF_8);
        }
        return type == byte[].class ? (M) value : decode(project.message(type), value);
    }

    /** Emits a row, unless it comes from a finally block of a suspended handler. */
    private <T> void emit(Port<T> to, T row) {
        if (!of.completions.suspended) {
            to.emit(row);
        }
    }

    @SuppressWarnings("unchecked") // the shape is that of its class
    static byte[] encode(Project project, Object message) {
        if (message instanceof byte[] bytes) {
            return bytes;
        }
        String text = message instanceof String s ? s : Json.write(((Shape<Object>) project.message(message.getClass())).json(message));
        return text.getBytes(StandardCharsets.UTF_8);
    }

    @Override
    public Address own() {
        return new Address(type, now.id());
    }

    @Override
    public Address caller() {
        return now.callerType() == null ? null : new Address(now.callerType(), now.callerId());
    }

    @Override
    public void send(Address to, Object message) {
        post(to, message, Letter.SEND, 0, null);
    }

    @Override
    public void reply(Object message) {
        Address to = caller();
        if (to != null) {
            send(to, message);
        }
    }

    @Override
    public void sendAfter(Duration delay, Address to, Object message) {
        post(to, message, Letter.SEND_AFTER, delay.toMillis(), null);
    }

    @Override
    public void sendAfter(Duration delay, Address to, Object message, String token) {
        post(to, message, Letter.SEND_AFTER, delay.toMillis(), token);
    }

    @Override
    public void cancel(String token) {
        emit(sent, new Sent("", "", "", null, Letter.CANCEL, 0, token));
    }

    private void post(Address to, Object message, byte op, long delayMs, String token) {
        emit(sent, new Sent(to.type(), to.id(), typename(project, message), encode(project, message), op, delayMs, token));
    }

    private static byte[] unlessEmpty(byte[] bytes) {
        return bytes.length == 0 ? null : bytes;
    }

    /** Returns an egress. */
    public <M> Egress<M> egress(String name, Port<Given> to) {
        return (key, message) -> emit(to,
                new Given(name, typename(project, message), unlessEmpty(key.getBytes(StandardCharsets.UTF_8)), encode(project, message)));
    }

    /** Returns a client whose responses go to the handler with that name. */
    public Http http(String name, Port<Asked> to) {
        return r -> emit(to, new Asked(r.method(), r.url(), r.headers().isEmpty() ? null : Json.write(r.headers()), unlessEmpty(r.body()), name,
                unlessEmpty(r.payload()), r.timeout().toMillis(), r.attempts()));
    }
}
