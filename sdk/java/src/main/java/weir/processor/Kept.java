package weir.processor;

import weir.State;

/**
 * A state declaration.
 *
 * @param kind value, list or map
 * @param key the expression of a map's key type, or null for other kinds
 * @param keyType the key type in schema syntax
 * @param type the expression of its type
 * @param value its fields in schema syntax
 * @param fields the number of fields, if it is a class
 * @param options its options, or null
 * @param plain whether handlers receive the object itself
 * @param shared whether it is broadcast state
 * @param java its Java type
 */
record Kept(String name, String kind, String key, String keyType, String type, String value, int fields, State options, boolean plain, boolean shared,
        String java) {
    private static final int DEFAULT_BYTES = 65536;

    boolean isHosted() {
        return !kind.equals("value");
    }

    int maxBytes() {
        return options == null || options.maxBytes() == 0 ? DEFAULT_BYTES : options.maxBytes();
    }

    /** Returns the TTL, or -1 if it is invalid. */
    long millis() {
        String ttl = options == null ? "" : options.ttl();
        if (ttl.isEmpty()) {
            return 0;
        }
        int unit = "smhd".indexOf(ttl.charAt(ttl.length() - 1));
        if (unit < 0 || !ttl.matches("[0-9]{1,9}.")) {
            return -1;
        }
        return Long.parseLong(ttl.substring(0, ttl.length() - 1)) * new long[] {1000, 60_000, 3_600_000, 86_400_000}[unit];
    }
}
