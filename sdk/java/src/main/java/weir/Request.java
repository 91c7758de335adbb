package weir;

import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.Map;

/**
 * An HTTP request: {@code Request.get("https://api.example.com/rates").attempts(3)}.
 *
 * @param method the method, such as GET
 * @param url the URL; the pipeline file lists the allowed servers
 * @param headers the request headers
 * @param body the request body
 * @param payload data that is returned with the response
 * @param timeout the timeout per attempt; zero means 10 s
 * @param attempts the maximum number of attempts; 0 means 1
 */
public record Request(String method, String url, Map<String, String> headers, byte[] body, byte[] payload, Duration timeout, int attempts) {
    private static final byte[] NOTHING = {};

    /** Returns a GET request. */
    public static Request get(String url) {
        return new Request("GET", url, Map.of(), NOTHING, NOTHING, Duration.ZERO, 0);
    }

    /** Returns a POST request. */
    public static Request post(String url, byte[] body) {
        return new Request("POST", url, Map.of(), body, NOTHING, Duration.ZERO, 0);
    }

    /** Returns a copy with an additional header. */
    public Request header(String name, String value) {
        Map<String, String> all = new LinkedHashMap<>(headers);
        all.put(name, value);
        return new Request(method, url, all, body, payload, timeout, attempts);
    }

    /** Returns a copy with a payload. */
    public Request payload(byte[] bytes) {
        return new Request(method, url, headers, body, bytes, timeout, attempts);
    }

    /** Returns a copy with another timeout. */
    public Request timeout(Duration attempt) {
        return new Request(method, url, headers, body, payload, attempt, attempts);
    }

    /** Returns a copy with another maximum number of attempts. */
    public Request attempts(int most) {
        return new Request(method, url, headers, body, payload, timeout, most);
    }
}
