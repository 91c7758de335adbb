package weir.runtime;

import java.time.Instant;
import java.util.Arrays;
import weir.Kind;
import weir.Output;

/**
 * The buffered rows of an output.
 *
 * @param <T> the rows
 */
public final class Port<T> implements Output<T> {
    /** The columns, for code that fills them directly and then calls {@link #added}. */
    public final Columns columns;

    private final Operator of;
    private final Frame frame;
    private final int number;
    private final Shape<T> shape;
    int rows;
    private int[] causes = new int[64];
    private long[] times; // set if any row's time differs from its cause's
    private byte[] kinds; // set if any row is not an insert

    Port(Operator of, Frame frame, int number, Shape<T> shape, String columns) {
        this.of = of;
        this.frame = frame;
        this.number = number;
        this.shape = shape;
        this.columns = new Columns(columns);
    }

    /** Emits a handler's return value, unless it is null. */
    public void give(T row) {
        if (row != null) {
            emit(row);
        }
    }

    /** Emits the rows that a handler returned. */
    public void giveAll(Iterable<? extends T> all) {
        if (all != null) {
            for (T row : all) {
                emit(row);
            }
        }
    }

    @Override
    public void emit(T row) {
        if (row == null) {
            throw new NullPointerException("cannot emit a null row");
        }
        shape.writeFields(columns, 0, row);
        added();
    }

    /** Counts a row whose columns were filled. */
    public void added() {
        if (rows == causes.length) {
            causes = Arrays.copyOf(causes, 2 * rows);
        }
        causes[rows++] = of.cause;
        if ((rows & 63) == 0) {
            of.full();
        }
    }

    /** Counts the rows of whole columns, one per cause, starting with the current cause. */
    public void added(int n) {
        if (rows + n > causes.length) {
            causes = Arrays.copyOf(causes, Math.max(2 * rows, rows + n));
        }
        for (int i = 0; i < n; i++) {
            causes[rows++] = of.cause + i;
        }
    }

    @Override
    public void emit(T row, Instant time) {
        emit(row);
        if (times == null) {
            times = new long[causes.length];
            Arrays.fill(times, Abi.NO_TIME);
        } else if (times.length < rows) {
            int before = times.length;
            times = Arrays.copyOf(times, causes.length);
            Arrays.fill(times, before, times.length, Abi.NO_TIME);
        }
        times[rows - 1] = Times.micros(time);
    }

    @Override
    public void emit(T row, Kind kind) {
        emit(row);
        if (kind == Kind.INSERT) {
            return;
        }
        if (kinds == null) {
            kinds = new byte[causes.length];
        } else if (kinds.length < rows) {
            kinds = Arrays.copyOf(kinds, causes.length);
        }
        kinds[rows - 1] = (byte) kind.ordinal();
    }

    void cut(int n) {
        columns.cut(n);
        rows = n;
        if (n == 0) {
            times = null;
            kinds = null;
        }
        if (times != null && times.length > n) {
            Arrays.fill(times, n, times.length, Abi.NO_TIME);
        }
        if (kinds != null && kinds.length > n) {
            Arrays.fill(kinds, n, kinds.length, (byte) 0);
        }
    }

    void undo(int cause) {
        int n = Math.min(rows, causes.length);
        while (n > 0 && causes[n - 1] >= cause) {
            n--;
        }
        cut(n);
    }

    int sections() {
        return rows == 0 ? 0 : 2 + (times == null ? 0 : 1) + (kinds == null ? 0 : 1);
    }

    void write(Buffer to) {
        if (rows == 0) {
            return;
        }
        to.section(Abi.EFFECTS_OUTPUT, number, true);
        columns.store(to);
        to.end();
        to.section(Abi.EFFECTS_CAUSES, number, true);
        for (int i = 0; i < rows; i++) {
            to.put32(causes[i]);
        }
        to.end();
        if (times != null) {
            to.section(Abi.EFFECTS_TIMES, number, true);
            for (int i = 0; i < rows; i++) {
                boolean own = i < times.length && times[i] != Abi.NO_TIME;
                to.put64(own ? times[i] : frame.time(causes[i]));
            }
            to.end();
        }
        if (kinds != null) {
            to.section(Abi.EFFECTS_KINDS, number, true);
            for (int i = 0; i < rows; i++) {
                to.put8(i < kinds.length ? kinds[i] : 0);
            }
            to.end();
        }
    }
}
