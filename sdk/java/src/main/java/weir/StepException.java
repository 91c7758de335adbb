package weir;

/** Reports a call, a sleep or a signal that did not complete, or a request that was canceled. */
public final class StepException extends RuntimeException {
    private static final long serialVersionUID = 1;

    /** Why a step did not complete. */
    public enum Reason {
        /** The callee rejected the message. */
        FAILED,
        /** The timeout expired. */
        TIMED_OUT,
        /** The workflow was canceled. */
        CANCELED
    }

    /** What is known about a canceled call or request. */
    public enum Effect {
        /** It has had no effect. */
        NOT_SENT,
        /** The server has responded. */
        COMPLETED,
        /** It may have had an effect. */
        UNKNOWN
    }

    private final Reason reason;
    private final Effect effect;
    private final transient EndpointResponse response;

    /** Creates the exception. */
    public StepException(Reason reason, String message) {
        this(reason, message, null, null);
    }

    /** Creates the exception. The effect and the response can be null. */
    public StepException(Reason reason, String message, Effect effect, EndpointResponse response) {
        super(message);
        this.reason = reason;
        this.effect = effect;
        this.response = response;
    }

    /** Returns the effect of a canceled call or request, or null. */
    public Effect effect() {
        return effect;
    }

    /** Returns the response to a canceled request that has completed, or null. */
    public EndpointResponse response() {
        return response;
    }

    /** Returns why the step did not complete. */
    public Reason reason() {
        return reason;
    }
}
