package weir.runtime;

/** Iterates over hosted state, page by page. */
final class Pages {
    private static final int PAGE = 64 << 10;

    interface Entry {
        void take(byte[] bytes, int key, int size, Stored value);
    }

    private Pages() {}

    static void each(Host host, int state, int slot, Entry entry) {
        Buffer page = new Buffer(); // a separate buffer, because a handler can run two iterations concurrently
        page.room(PAGE);
        Buffer after = null;
        while (true) {
            int n = host.scan(state, slot, after, page);
            if (n == 0) {
                return;
            }
            int at = 0;
            if (after == null) {
                after = new Buffer();
            }
            for (; n > 0; n--) {
                int key = Memory.get32(page.bytes, at);
                int value = Memory.get32(page.bytes, at + 4);
                Stored in = new Stored();
                in.open(page.bytes, at + 8 + key, at + 8 + key + value);
                if (n == 1) {
                    after.clear();
                    after.put(page.bytes, at + 8, key);
                }
                entry.take(page.bytes, at + 8, key, in);
                at += 8 + key + value + 7 & ~7;
            }
        }
    }
}
