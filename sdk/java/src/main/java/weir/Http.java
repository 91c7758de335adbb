package weir;

/** HTTP requests that the host sends. Responses go to the {@link OnAnswer} method with the parameter's name. */
public interface Http {
    /** Starts a request. */
    void send(Request request);
}
