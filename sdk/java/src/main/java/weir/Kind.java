package weir;

/** The kind of a changelog row. */
public enum Kind {
    /** An inserted row. */
    INSERT,
    /** The old value of an updated row. */
    UPDATE_BEFORE,
    /** The new value of an updated row. */
    UPDATE_AFTER,
    /** A deleted row. */
    DELETE;

    /** Returns whether the row retracts an earlier row. */
    public boolean retracts() {
        return this == UPDATE_BEFORE || this == DELETE;
    }
}
