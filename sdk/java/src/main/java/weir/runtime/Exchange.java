package weir.runtime;

import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.Map;

/** A request or a response in the ABI's encoding: a line of JSON, followed by the body. */
public final class Exchange {
    /** The state index through which a handler issues requests and reads their responses. */
    public static final int JOURNAL = Abi.JOURNAL_STATE;

    /** The members of the line of JSON. */
    public final Map<String, Object> head;
    /** The body. */
    public final byte[] body;

    /** Creates one from the names and values of its members. It omits a member whose value is null. */
    public Exchange(byte[] body, Object... members) {
        this.body = body;
        head = new LinkedHashMap<>();
        for (int i = 0; i < members.length; i += 2) {
            if (members[i + 1] != null) {
                head.put((String) members[i], members[i + 1]);
            }
        }
    }

    /** Decodes one. */
    public static Exchange decode(byte[] encoded) {
        int end = 0;
        while (encoded[end] != '\n') {
            end++;
        }
        Exchange e = new Exchange(Arrays.copyOfRange(encoded, end + 1, encoded.length));
        e.head.putAll(Json.members(Json.parse(Texts.read(encoded, 0, end))));
        return e;
    }

    /** Encodes it. */
    public byte[] encode() {
        byte[] line = (Json.write(head) + "\n").getBytes(StandardCharsets.UTF_8);
        byte[] all = Arrays.copyOf(line, line.length + body.length);
        System.arraycopy(body, 0, all, line.length, body.length);
        return all;
    }

    /** Returns a string member, or an empty string. */
    public String text(String name) {
        return head.get(name) instanceof String s ? s : "";
    }

    /** Returns an integer member, or 0. */
    public long number(String name) {
        return head.get(name) instanceof Long n ? n : 0;
    }

    /** Returns the member {@code headers}. */
    public Map<String, String> headers() {
        Map<String, String> all = new LinkedHashMap<>();
        if (head.get("headers") != null) {
            Json.members(head.get("headers")).forEach((name, v) -> all.put(name, String.valueOf(v)));
        }
        return all;
    }
}
