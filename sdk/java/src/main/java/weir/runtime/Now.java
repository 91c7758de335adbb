package weir.runtime;

import java.time.Instant;
import weir.Context;
import weir.Kind;
import weir.Position;

/** The context of the current cause. */
final class Now implements Context {
    private static final Kind[] KINDS = Kind.values();

    private final Operator of;
    private final Frame frame;
    private final Type<?>[] types;
    private final Block keys = new Block();
    private final Block meta = new Block();
    private boolean opened;
    private int drawn; // the count of random numbers drawn
    private int drawnFor;

    Now(Operator of, Frame frame, Type<?>[] types) {
        this.of = of;
        this.frame = frame;
        this.types = types;
    }

    void begin() {
        opened = false;
        drawnFor = -1;
    }

    @Override
    public Instant time() {
        return Times.known(frame.time(of.cause));
    }

    @Override
    public Instant watermark() {
        return Times.known(frame.watermark);
    }

    @Override
    public Instant now() {
        return Times.of(frame.clock);
    }

    @Override
    @SuppressWarnings("unchecked") // the caller specifies the column's type
    public <K> K key(int column) {
        if (column >= types.length) {
            throw new IllegalArgumentException("the key has " + types.length + " columns");
        }
        if (!opened) {
            int at = frame.sections.find(Abi.CALL_KEYS, 0);
            if (at < 0) {
                throw new Unread("the keys are missing");
            }
            keys.open(frame.bytes, at, frame.sections.size, types.length);
            opened = true;
        }
        return (K) types[column].read(keys, column, of.slot);
    }

    @Override
    public Kind kind() {
        return KINDS[frame.rowKind(of.row)];
    }

    @Override
    public Position position() {
        int at = frame.sections.find(Abi.CALL_META, 0);
        if (at < 0) {
            return null;
        }
        meta.open(frame.bytes, at, frame.sections.size, 3);
        return meta.there(0, of.row) ? new Position(meta.i32(0, of.row), meta.i64(1, of.row), meta.i32(2, of.row)) : null;
    }

    @Override
    public long random() { // SplitMix64
        if (drawnFor != of.cause) {
            drawnFor = of.cause;
            drawn = 0;
        }
        long z = (frame.seed ^ (long) of.cause << 32) + ++drawn * 0x9e3779b97f4a7c15L;
        z = (z ^ z >>> 30) * 0xbf58476d1ce4e5b9L;
        z = (z ^ z >>> 27) * 0x94d049bb133111ebL;
        return z ^ z >>> 31;
    }
}
