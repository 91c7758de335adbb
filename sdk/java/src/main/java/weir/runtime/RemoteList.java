package weir.runtime;

import java.util.function.Consumer;
import weir.ListState;

/**
 * A list that is stored in the host.
 *
 * @param <T> the elements
 */
public final class RemoteList<T> implements ListState<T> {
    private final Operator of;
    private final Host host;
    private final int number;
    private final Type<T> type;
    private final Buffer value = new Buffer();

    RemoteList(Operator of, Host host, int number, Type<T> type) {
        this.of = of;
        this.host = host;
        this.number = number;
        this.type = type;
    }

    @Override
    public void add(T element) {
        value.clear();
        type.putRow(value, element);
        host.append(number, of.slot, value);
    }

    @Override
    public void clear() {
        host.clear(number, of.slot);
    }

    @Override
    public void forEach(Consumer<? super T> each) {
        Pages.each(host, number, of.slot, (bytes, at, n, in) -> each.accept(type.takeRow(in)));
    }
}
