package weir.runtime;

/** A call as the host wrote it (abi/README.md, section 10). */
final class Frame {
    private static final int KNOWN = 1 << Abi.CALL_CALL | 1 << Abi.CALL_ROWS | 1 << Abi.CALL_CAUSES | 1 << Abi.CALL_SLOTS | 1 << Abi.CALL_TIMES
            | 1 << Abi.CALL_KEYS | 1 << Abi.CALL_STATE | 1 << Abi.CALL_META | 1 << Abi.CALL_KINDS;
    private static final int DEFAULT_OUTPUT = 8 << 20;

    final Container sections = new Container();
    byte[] bytes;
    long clock;
    long watermark;
    long seed;
    int causes;
    int slots;
    int maxOutput;
    int input;
    int rowsAt; // -1: firings
    int rowsSize;
    boolean listed;
    private int list;
    private int slotOf;
    private int times;
    private int kinds;

    void open(byte[] bytes, int from, int size, Function of) {
        sections.open(bytes, from, size, Abi.KIND_CALL, KNOWN);
        this.bytes = bytes;
        int head = sections.find(Abi.CALL_CALL, 0);
        if (sections.size < Abi.CALL_SIZE) {
            throw new Unread("the call section is missing");
        }
        clock = Memory.get64(bytes, head);
        watermark = Memory.get64(bytes, head + 8);
        seed = Memory.get64(bytes, head + 16);
        causes = Memory.get32(bytes, head + 24);
        slots = Memory.get32(bytes, head + 28);
        maxOutput = Memory.get32(bytes, head + 44);
        if (maxOutput <= 0) {
            maxOutput = DEFAULT_OUTPUT;
        }
        rowsAt = sections.find(Abi.CALL_ROWS, -1);
        rowsSize = sections.size;
        input = sections.index;
        int rows = rowsAt < 0 ? 0 : Memory.get32(bytes, rowsAt);
        list = values(Abi.CALL_CAUSES, causes, Abi.CAUSE_SIZE);
        listed = list >= 0;
        if (!listed && rows != causes) {
            throw new Unread("the numbers of causes and rows differ");
        }
        slotOf = values(Abi.CALL_SLOTS, rows, 4);
        if (of.key.length > 0 && rows > 0 && slotOf < 0 && !of.isBroadcast(input)) {
            throw new Unread("a row has no slot");
        }
        times = values(Abi.CALL_TIMES, rows, 8);
        kinds = values(Abi.CALL_KINDS, rows, 1);
    }

    private int values(int id, int n, int width) {
        int at = sections.find(id, 0);
        if (at >= 0 && (n < 0 || sections.size / width < n)) {
            throw new Unread("a section has fewer values than rows");
        }
        return at;
    }

    int kind(int cause) {
        return listed ? bytes[list + Abi.CAUSE_SIZE * cause] : Abi.CAUSE_ROW;
    }

    int number(int cause) {
        return listed ? Memory.get16(bytes, list + Abi.CAUSE_SIZE * cause + 2) : input;
    }

    int row(int cause) {
        return listed ? Memory.get32(bytes, list + Abi.CAUSE_SIZE * cause + 8) : cause;
    }

    int slot(int cause) {
        if (kind(cause) != Abi.CAUSE_ROW) {
            return Memory.get32(bytes, list + Abi.CAUSE_SIZE * cause + 4);
        }
        return slotOf < 0 ? -1 : Memory.get32(bytes, slotOf + 4 * row(cause));
    }

    long time(int cause) {
        if (kind(cause) != Abi.CAUSE_ROW) {
            return Memory.get64(bytes, list + Abi.CAUSE_SIZE * cause + 16);
        }
        return times < 0 ? Abi.NO_TIME : Memory.get64(bytes, times + 8 * row(cause));
    }

    int rowKind(int row) {
        return kinds < 0 ? 0 : bytes[kinds + row];
    }
}
