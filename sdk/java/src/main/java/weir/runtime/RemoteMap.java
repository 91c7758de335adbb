package weir.runtime;

import java.util.function.BiConsumer;
import weir.SharedMap;

/**
 * A map that is stored in the host.
 *
 * @param <K> the keys
 * @param <V> the values
 */
public final class RemoteMap<K, V> implements SharedMap<K, V> {
    private final Operator of;
    private final Host host;
    private final int number;
    private final boolean shared; // it is broadcast state
    private final Type<K> keys;
    private final Type<V> values;
    private final Buffer key = new Buffer();
    private final Buffer value = new Buffer();

    RemoteMap(Operator of, Host host, int number, boolean shared, Type<K> keys, Type<V> values) {
        this.of = of;
        this.host = host;
        this.number = number;
        this.shared = shared;
        this.keys = keys;
        this.values = values;
    }

    private int slot() {
        return shared ? Abi.BROADCAST_SLOT : of.slot;
    }

    private Buffer key(K k) {
        key.clear();
        keys.putKey(key, k);
        return key;
    }

    @Override
    public V get(K k) {
        if (!host.get(number, slot(), key(k), value)) {
            return null;
        }
        Stored in = new Stored();
        in.open(value.bytes, 0, value.size);
        return values.takeRow(in);
    }

    @Override
    public boolean contains(K k) {
        return host.get(number, slot(), key(k), value);
    }

    @Override
    public void put(K k, V v) {
        value.clear();
        values.putRow(value, v);
        host.put(number, slot(), key(k), value);
    }

    @Override
    public void remove(K k) {
        host.delete(number, slot(), key(k));
    }

    @Override
    public void clear() {
        host.clear(number, slot());
    }

    @Override
    public void forEach(BiConsumer<? super K, ? super V> each) {
        Pages.each(host, number, slot(), (bytes, at, n, in) -> each.accept(keys.takeKey(bytes, at, n), values.takeRow(in)));
    }
}
