package weir.runtime;

/** A row failure that is not caused by its handler's code, with an error code of the ABI. */
final class Refusal extends RuntimeException {
    private static final long serialVersionUID = 1;

    final int code;

    Refusal(int code, String why) {
        super(why);
        this.code = code;
    }
}
