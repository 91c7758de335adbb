package weir.runtime;

/** The rows of stateful functions (abi/README.md, section 9). */
public final class Letter {
    private Letter() {}

    /** An incoming message. An external message has no caller. */
    public record Received(String id, String callerType, String callerId, String typename, byte[] value) {}

    /** A message to another function. */
    public record Sent(String type, String id, String typename, byte[] value, byte op, long delayMs, String token) {}

    /** A message to an egress. */
    public record Given(String egress, String typename, byte[] key, byte[] value) {}

    /** An HTTP request. */
    public record Asked(String method, String url, String headers, byte[] body, String handler, byte[] payload, long timeoutMs, int attempts) {}

    static final byte SEND = 0;
    static final byte SEND_AFTER = 1;
    static final byte CANCEL = 2;

    private static final Type<String> TEXT = Types.nullable(Types.TEXT);
    private static final Type<byte[]> BYTES = Types.nullable(Types.BINARY);

    /** Rows that are never stored. */
    private abstract static class Passing<T> extends Shape<T> {
        private final Class<T> type;

        Passing(Class<T> type, String columns) {
            super(columns);
            this.type = type;
        }

        @Override
        protected final Class<T> type() {
            return type;
        }

        @Override
        protected final void putFields(Buffer to, T v) {
            throw new IllegalStateException(name + " is not a valid state type");
        }

        @Override
        protected final T takeFields(Stored from) {
            throw new IllegalStateException(name + " is not a valid state type");
        }
    }

    /** The input. */
    public static final Shape<Received> RECEIVED =
            new Passing<>(Received.class, "id:utf8,caller_type:utf8?,caller_id:utf8?,typename:utf8,value:binary?") {
                @Override
                public Received readFields(Block from, int n, int i) {
                    return new Received(from.text(n, i), TEXT.read(from, n + 1, i), TEXT.read(from, n + 2, i), from.text(n + 3, i), BYTES.read(from, n + 4, i));
                }

                @Override
                public void writeFields(Columns to, int n, Received v) {
                    to.text(n, v.id);
                    TEXT.write(to, n + 1, v.callerType);
                    TEXT.write(to, n + 2, v.callerId);
                    to.text(n + 3, v.typename);
                    BYTES.write(to, n + 4, v.value);
                }
            };

    /** The first output. */
    public static final Shape<Sent> SENT =
            new Passing<>(Sent.class, "type:utf8,id:utf8,typename:utf8,value:binary?,op:int8,delay_ms:int64,token:utf8?") {
                @Override
                public Sent readFields(Block from, int n, int i) {
                    return new Sent(from.text(n, i), from.text(n + 1, i), from.text(n + 2, i), BYTES.read(from, n + 3, i), from.i8(n + 4, i),
                            from.i64(n + 5, i), TEXT.read(from, n + 6, i));
                }

                @Override
                public void writeFields(Columns to, int n, Sent v) {
                    to.text(n, v.type);
                    to.text(n + 1, v.id);
                    to.text(n + 2, v.typename);
                    BYTES.write(to, n + 3, v.value);
                    to.i8(n + 4, v.op);
                    to.i64(n + 5, v.delayMs);
                    TEXT.write(to, n + 6, v.token);
                }
            };

    /** The output to egresses. */
    public static final Shape<Given> GIVEN = new Passing<>(Given.class, "egress:utf8,typename:utf8,key:binary?,value:binary?") {
        @Override
        public Given readFields(Block from, int n, int i) {
            return new Given(from.text(n, i), from.text(n + 1, i), BYTES.read(from, n + 2, i), BYTES.read(from, n + 3, i));
        }

        @Override
        public void writeFields(Columns to, int n, Given v) {
            to.text(n, v.egress);
            to.text(n + 1, v.typename);
            BYTES.write(to, n + 2, v.key);
            BYTES.write(to, n + 3, v.value);
        }
    };

    /** The output of requests. */
    public static final Shape<Asked> ASKED = new Passing<>(
            Asked.class, "method:utf8,url:utf8,headers:utf8?,body:binary?,handler:utf8,payload:binary?,timeout_ms:int64,attempts:int32") {
        @Override
        public Asked readFields(Block from, int n, int i) {
            return new Asked(from.text(n, i), from.text(n + 1, i), TEXT.read(from, n + 2, i), BYTES.read(from, n + 3, i), from.text(n + 4, i),
                    BYTES.read(from, n + 5, i), from.i64(n + 6, i), from.i32(n + 7, i));
        }

        @Override
        public void writeFields(Columns to, int n, Asked v) {
            to.text(n, v.method);
            to.text(n + 1, v.url);
            TEXT.write(to, n + 2, v.headers);
            BYTES.write(to, n + 3, v.body);
            to.text(n + 4, v.handler);
            BYTES.write(to, n + 5, v.payload);
            to.i64(n + 6, v.timeoutMs);
            to.i32(n + 7, v.attempts);
        }
    };
}
