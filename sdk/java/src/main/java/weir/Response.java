package weir;

import java.util.Map;

/**
 * The outcome of a {@link Request}. Every request gets one after its last attempt.
 *
 * @param status the HTTP status, or 0 if no server responded
 * @param headers the response headers
 * @param body the response body
 * @param payload the payload of the request
 * @param error why the request failed; empty on success
 */
public record Response(int status, Map<String, String> headers, byte[] body, byte[] payload, String error) {}
