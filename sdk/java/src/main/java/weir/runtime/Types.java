package weir.runtime;

import java.math.BigDecimal;
import java.math.BigInteger;
import java.time.Instant;
import java.time.LocalDate;
import java.time.LocalDateTime;
import java.time.LocalTime;
import java.time.ZoneOffset;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Base64;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/** The types that columns and stored values are made of. */
public final class Types {
    private Types() {}

    private static final int THERE = 2; // begins a key that is not null

    /** Compares the canonical bytes of keys, which sort like the keys themselves. */
    public static int compare(byte[] a, byte[] b) {
        for (int i = 0; i < a.length && i < b.length; i++) {
            if (a[i] != b[i]) {
                return (a[i] & 255) - (b[i] & 255);
            }
        }
        return a.length - b.length;
    }

    /** A type that is represented as an integer. */
    private abstract static class Whole<T> extends Type<T> {
        Whole(String name) {
            super(name, Abi.WIRE_VARINT);
        }

        abstract long number(T v);

        abstract T of(long v);

        @Override
        public T nothing() {
            return of(0);
        }

        @Override
        final void put(Buffer to, T v) {
            to.zigzag(number(v));
        }

        @Override
        final T take(Stored from) {
            return of(from.whole());
        }

        @Override
        T convert(Object json, String at) {
            return json instanceof Long v ? of(v) : null;
        }

        @Override
        void putKey(Buffer to, T v) {
            to.put8(THERE);
            to.put64(Long.reverseBytes(number(v) ^ Long.MIN_VALUE));
        }

        @Override
        T takeKey(byte[] from, int at, int size) {
            return of(Long.reverseBytes(Memory.get64(from, at + 1)) ^ Long.MIN_VALUE);
        }
    }

    /** A boolean. */
    public static final Type<Boolean> BOOL = new Whole<>("bool") {
        @Override
        long number(Boolean v) {
            return v ? 1 : 0;
        }

        @Override
        Boolean of(long v) {
            return v != 0;
        }

        @Override
        public Boolean read(Block from, int n, int i) {
            return from.bool(n, i);
        }

        @Override
        public void write(Columns to, int n, Boolean v) {
            to.bool(n, to.given(n, v));
        }

        @Override
        Boolean convert(Object json, String at) {
            return json instanceof Boolean v ? v : null;
        }

        @Override
        void putKey(Buffer to, Boolean v) {
            to.put8(THERE);
            to.put8(v ? 1 : 0);
        }

        @Override
        Boolean takeKey(byte[] from, int at, int size) {
            return from[at + 1] != 0;
        }
    };

    /** An 8-bit integer. */
    public static final Type<Byte> I8 = new Whole<>("int8") {
        @Override
        long number(Byte v) {
            return v;
        }

        @Override
        Byte of(long v) {
            return (byte) v;
        }

        @Override
        public Byte read(Block from, int n, int i) {
            return from.i8(n, i);
        }

        @Override
        public void write(Columns to, int n, Byte v) {
            to.i8(n, to.given(n, v));
        }
    };

    /** A 16-bit integer. */
    public static final Type<Short> I16 = new Whole<>("int16") {
        @Override
        long number(Short v) {
            return v;
        }

        @Override
        Short of(long v) {
            return (short) v;
        }

        @Override
        public Short read(Block from, int n, int i) {
            return from.i16(n, i);
        }

        @Override
        public void write(Columns to, int n, Short v) {
            to.i16(n, to.given(n, v));
        }
    };

    /** A 32-bit integer. */
    public static final Type<Integer> I32 = new Whole<>("int32") {
        @Override
        long number(Integer v) {
            return v;
        }

        @Override
        Integer of(long v) {
            return (int) v;
        }

        @Override
        public Integer read(Block from, int n, int i) {
            return from.i32(n, i);
        }

        @Override
        public void write(Columns to, int n, Integer v) {
            to.i32(n, to.given(n, v));
        }
    };

    /** A 64-bit integer. */
    public static final Type<Long> I64 = new Whole<>("int64") {
        @Override
        long number(Long v) {
            return v;
        }

        @Override
        Long of(long v) {
            return v;
        }

        @Override
        public Long read(Block from, int n, int i) {
            return from.i64(n, i);
        }

        @Override
        public void write(Columns to, int n, Long v) {
            to.i64(n, to.given(n, v));
        }
    };

    /** A timestamp. */
    public static final Type<Instant> TIMESTAMP = new Whole<>("timestamp") {
        @Override
        long number(Instant v) {
            return Times.micros(v);
        }

        @Override
        Instant of(long v) {
            return Times.of(v);
        }

        @Override
        public Instant read(Block from, int n, int i) {
            return from.instant(n, i);
        }

        @Override
        public void write(Columns to, int n, Instant v) {
            to.instant(n, v);
        }

        @Override
        Instant convert(Object json, String at) {
            return json instanceof String v ? Instant.parse(v) : null;
        }

        @Override
        public Object json(Instant v) {
            return v == null ? null : v.toString();
        }
    };

    /** A date. */
    public static final Type<LocalDate> DATE = new Whole<>("date32") {
        @Override
        long number(LocalDate v) {
            return v.toEpochDay();
        }

        @Override
        LocalDate of(long v) {
            return LocalDate.ofEpochDay(v);
        }

        @Override
        public LocalDate read(Block from, int n, int i) {
            return of(from.i32(n, i));
        }

        @Override
        public void write(Columns to, int n, LocalDate v) {
            to.i32(n, (int) number(to.given(n, v)));
        }

        @Override
        LocalDate convert(Object json, String at) {
            return json instanceof String v ? LocalDate.parse(v) : null;
        }

        @Override
        public Object json(LocalDate v) {
            return v == null ? null : v.toString();
        }
    };

    /** A date and time without a time zone. */
    public static final Type<LocalDateTime> DATETIME = new Whole<>("datetime") {
        @Override
        long number(LocalDateTime v) {
            return Times.micros(v.toInstant(ZoneOffset.UTC));
        }

        @Override
        LocalDateTime of(long v) {
            long second = Math.floorDiv(v, 1_000_000L);
            return LocalDateTime.ofEpochSecond(second, (int) (v - second * 1_000_000) * 1000, ZoneOffset.UTC);
        }

        @Override
        public LocalDateTime read(Block from, int n, int i) {
            return of(from.i64(n, i));
        }

        @Override
        public void write(Columns to, int n, LocalDateTime v) {
            to.i64(n, number(to.given(n, v)));
        }

        @Override
        public Object json(LocalDateTime v) {
            return v == null ? null : v.toString();
        }

        @Override
        LocalDateTime convert(Object json, String at) {
            return json instanceof String v ? LocalDateTime.parse(v) : null;
        }
    };

    /** A time of day. */
    public static final Type<LocalTime> TIME = new Whole<>("time") {
        @Override
        long number(LocalTime v) {
            return v.toNanoOfDay() / 1000;
        }

        @Override
        LocalTime of(long v) {
            return LocalTime.ofNanoOfDay(v * 1000);
        }

        @Override
        public LocalTime read(Block from, int n, int i) {
            return of(from.i64(n, i));
        }

        @Override
        public void write(Columns to, int n, LocalTime v) {
            to.i64(n, number(to.given(n, v)));
        }

        @Override
        public Object json(LocalTime v) {
            return v == null ? null : v.toString();
        }

        @Override
        LocalTime convert(Object json, String at) {
            return json instanceof String v ? LocalTime.parse(v) : null;
        }
    };

    private static void putRealKey(Buffer to, double v) {
        long bits = v == 0 ? 0 : Double.doubleToLongBits(v);
        to.put8(THERE);
        to.put64(Long.reverseBytes(bits < 0 ? ~bits : bits | Long.MIN_VALUE));
    }

    private static double takeRealKey(byte[] from, int at) {
        long bits = Long.reverseBytes(Memory.get64(from, at + 1));
        return Double.longBitsToDouble(bits < 0 ? bits ^ Long.MIN_VALUE : ~bits);
    }

    /** A 32-bit float. */
    public static final Type<Float> F32 = new Type<>("float32", Abi.WIRE_FIXED32) {
        @Override
        public Float read(Block from, int n, int i) {
            return from.f32(n, i);
        }

        @Override
        public void write(Columns to, int n, Float v) {
            to.f32(n, to.given(n, v));
        }

        @Override
        public Float nothing() {
            return 0f;
        }

        @Override
        void put(Buffer to, Float v) {
            to.put32(Float.floatToRawIntBits(v));
        }

        @Override
        Float take(Stored from) {
            return from.real32();
        }

        @Override
        Float convert(Object json, String at) {
            return json instanceof Number v ? v.floatValue() : null;
        }

        @Override
        void putKey(Buffer to, Float v) {
            putRealKey(to, v);
        }

        @Override
        Float takeKey(byte[] from, int at, int size) {
            return (float) takeRealKey(from, at);
        }
    };

    /** A 64-bit float. */
    public static final Type<Double> F64 = new Type<>("float64", Abi.WIRE_FIXED64) {
        @Override
        public Double read(Block from, int n, int i) {
            return from.f64(n, i);
        }

        @Override
        public void write(Columns to, int n, Double v) {
            to.f64(n, to.given(n, v));
        }

        @Override
        public Double nothing() {
            return 0.0;
        }

        @Override
        void put(Buffer to, Double v) {
            to.put64(Double.doubleToRawLongBits(v));
        }

        @Override
        Double take(Stored from) {
            return from.real64();
        }

        @Override
        Double convert(Object json, String at) {
            return json instanceof Number v ? v.doubleValue() : null;
        }

        @Override
        void putKey(Buffer to, Double v) {
            putRealKey(to, v);
        }

        @Override
        Double takeKey(byte[] from, int at, int size) {
            return takeRealKey(from, at);
        }
    };

    /** A string. */
    public static final Type<String> TEXT = new Type<>("utf8", Abi.WIRE_BYTES) {
        @Override
        public String read(Block from, int n, int i) {
            return from.text(n, i);
        }

        @Override
        public void write(Columns to, int n, String v) {
            to.text(n, v);
        }

        @Override
        public String nothing() {
            return "";
        }

        @Override
        void put(Buffer to, String v) {
            to.text(v);
        }

        @Override
        String take(Stored from) {
            return from.text();
        }

        @Override
        String convert(Object json, String at) {
            return json instanceof String v ? v : null;
        }

        @Override
        void putKey(Buffer to, String v) {
            to.put8(THERE);
            to.letters(v);
        }

        @Override
        String takeKey(byte[] from, int at, int size) {
            return Texts.read(from, at + 1, size - 1);
        }
    };

    /** Bytes. */
    public static final Type<byte[]> BINARY = new Type<>("binary", Abi.WIRE_BYTES) {
        @Override
        public byte[] read(Block from, int n, int i) {
            int at = from.from(n, i);
            return Arrays.copyOfRange(from.bytes, at, at + from.length(n, i));
        }

        @Override
        public void write(Columns to, int n, byte[] v) {
            to.binary(n, to.given(n, v), 0, v.length);
        }

        @Override
        public byte[] nothing() {
            return new byte[0];
        }

        @Override
        void put(Buffer to, byte[] v) {
            to.uvarint(v.length);
            to.put(v, 0, v.length);
        }

        @Override
        byte[] take(Stored from) {
            int size = from.length();
            from.at += size;
            return Arrays.copyOfRange(from.bytes, from.at - size, from.at);
        }

        @Override
        byte[] convert(Object json, String at) {
            return json instanceof String v ? Base64.getDecoder().decode(v) : null;
        }

        @Override
        public Object json(byte[] v) {
            return v == null ? null : Base64.getEncoder().encodeToString(v);
        }
    };

    /** A fixed-point decimal. */
    public static Type<BigDecimal> decimal(int precision, int scale) {
        return new Type<>("decimal(" + precision + "," + scale + ")", Abi.WIRE_DECIMAL) {
            private BigDecimal of(byte[] from, int at) {
                BigInteger high = BigInteger.valueOf(Memory.get64(from, at + 8)).shiftLeft(64);
                BigInteger low = BigInteger.valueOf(Memory.get64(from, at)).and(BigInteger.ONE.shiftLeft(64).subtract(BigInteger.ONE));
                return new BigDecimal(high.add(low), scale);
            }

            private BigInteger digits(BigDecimal v) {
                BigDecimal exact = v.setScale(scale); // throws if digits would be lost
                if (exact.precision() > precision) {
                    throw new ArithmeticException(v + " has more digits than " + name);
                }
                return exact.unscaledValue();
            }

            @Override
            public BigDecimal read(Block from, int n, int i) {
                return of(from.bytes, from.sixteen(n, i));
            }

            @Override
            public void write(Columns to, int n, BigDecimal v) {
                BigInteger digits = digits(to.given(n, v));
                to.sixteen(n, digits.longValue(), digits.shiftRight(64).longValue());
            }

            @Override
            public BigDecimal nothing() {
                return BigDecimal.valueOf(0, scale);
            }

            @Override
            void put(Buffer to, BigDecimal v) {
                BigInteger digits = digits(v);
                to.uvarint(scale);
                to.put64(digits.longValue());
                to.put64(digits.shiftRight(64).longValue());
            }

            @Override
            BigDecimal take(Stored from) {
                from.want(Abi.WIRE_DECIMAL);
                if (from.uvarint() != scale) {
                    throw Stored.misfit();
                }
                return of(from.bytes, from.sixteen());
            }

            @Override
            public Object json(BigDecimal v) {
                return v == null ? null : v.toPlainString();
            }

            @Override
            BigDecimal convert(Object json, String at) {
                return json instanceof String || json instanceof Number ? new BigDecimal(json.toString()).setScale(scale) : null;
            }
        };
    }

    /** An enum constant, encoded as its name. */
    public static <E extends Enum<E>> Type<E> word(E[] all) {
        return new Type<>("utf8", Abi.WIRE_BYTES) {
            private E of(String name) {
                for (E e : all) {
                    if (e.name().equals(name)) {
                        return e;
                    }
                }
                throw new IllegalArgumentException(name + " is not one of " + Arrays.toString(all));
            }

            @Override
            public E read(Block from, int n, int i) {
                return of(from.text(n, i));
            }

            @Override
            public void write(Columns to, int n, E v) {
                to.text(n, to.given(n, v).name());
            }

            @Override
            public E nothing() {
                return all[0];
            }

            @Override
            void put(Buffer to, E v) {
                to.text(v.name());
            }

            @Override
            E take(Stored from) {
                return of(from.text());
            }

            @Override
            public Object json(E v) {
                return v == null ? null : v.name();
            }

            @Override
            E convert(Object json, String at) {
                return json instanceof String v ? of(v) : null;
            }

            @Override
            void putKey(Buffer to, E v) {
                TEXT.putKey(to, v.name());
            }

            @Override
            E takeKey(byte[] from, int at, int size) {
                return of(TEXT.takeKey(from, at, size));
            }
        };
    }

    /** A nullable type. */
    public static <T> Type<T> nullable(Type<T> of) {
        return new Type<>(of.name + "?", of.wire) {
            @Override
            public T read(Block from, int n, int i) {
                return from.there(n, i) ? of.read(from, n, i) : null;
            }

            @Override
            public void write(Columns to, int n, T v) {
                if (v == null) {
                    to.none(n);
                } else {
                    of.write(to, n, v);
                }
            }

            @Override
            public T nothing() {
                return null;
            }

            @Override
            void put(Buffer to, T v) {
                of.put(to, v);
            }

            @Override
            T take(Stored from) {
                return of.take(from);
            }

            @Override
            void putField(Buffer to, int id, T v) {
                if (v != null) {
                    of.putField(to, id, v);
                }
            }

            @Override
            void putElement(Buffer to, T v) {
                if (v == null) {
                    to.put8(0);
                } else {
                    of.putElement(to, v);
                }
            }

            @Override
            public Object json(T v) {
                return v == null ? null : of.json(v);
            }

            @Override
            T convert(Object json, String at) {
                return of.convert(json, at);
            }
        };
    }

    /** A list. */
    public static <T> Type<List<T>> list(Type<T> of) {
        return new Type<>("list<" + of.name + ">", Abi.WIRE_BYTES) {
            @Override
            public List<T> read(Block from, int n, int i) {
                int end = from.i32(n, i + 1);
                int at = from.i32(n, i);
                List<T> all = new ArrayList<>(end - at);
                for (; at < end; at++) {
                    all.add(of.read(from, n + 1, at));
                }
                return all;
            }

            @Override
            public void write(Columns to, int n, List<T> all) {
                for (T v : to.given(n, all)) {
                    of.write(to, n + 1, v);
                }
                to.list(n);
            }

            @Override
            public List<T> nothing() {
                return new ArrayList<>();
            }

            @Override
            void put(Buffer to, List<T> all) {
                int from = to.size;
                to.uvarint(all.size());
                for (T v : all) {
                    of.putElement(to, v);
                }
                to.measure(from);
            }

            @Override
            List<T> take(Stored from) {
                Stored in = from.inside();
                List<T> all = new ArrayList<>();
                for (long left = in.uvarint(); left > 0; left--) {
                    all.add(of.takeElement(in));
                }
                return all;
            }

            @Override
            public Object json(List<T> all) {
                List<Object> to = new ArrayList<>();
                for (T v : all == null ? List.<T>of() : all) {
                    to.add(of.json(v));
                }
                return to;
            }

            @Override
            List<T> convert(Object json, String at) {
                if (!(json instanceof List<?> from)) {
                    return null;
                }
                List<T> all = new ArrayList<>();
                for (Object v : from) {
                    all.add(of.of(v, at));
                }
                return all;
            }
        };
    }

    /** A map. Stored values contain its entries in key order. */
    public static <K, V> Type<Map<K, V>> map(Type<K> key, Type<V> value) {
        int nodes = new Schema("k:" + key.name).nodes.size();
        return new Type<>("map<" + key.name + "," + value.name + ">", Abi.WIRE_BYTES) {
            @Override
            public Map<K, V> read(Block from, int n, int i) {
                Map<K, V> all = new LinkedHashMap<>();
                for (int at = from.i32(n, i), end = from.i32(n, i + 1); at < end; at++) {
                    all.put(key.read(from, n + 2, at), value.read(from, n + 2 + nodes, at));
                }
                return all;
            }

            @Override
            public void write(Columns to, int n, Map<K, V> all) {
                for (Map.Entry<K, V> e : to.given(n, all).entrySet()) {
                    to.struct(n + 1);
                    key.write(to, n + 2, e.getKey());
                    value.write(to, n + 2 + nodes, e.getValue());
                }
                to.list(n);
            }

            @Override
            public Map<K, V> nothing() {
                return new LinkedHashMap<>();
            }

            @Override
            void put(Buffer to, Map<K, V> all) {
                List<byte[]> order = new ArrayList<>(all.size());
                Buffer b = new Buffer();
                for (K k : all.keySet()) {
                    b.clear();
                    key.putKey(b, k);
                    order.add(Arrays.copyOf(b.bytes, b.size));
                }
                order.sort(Types::compare);
                int from = to.size;
                to.uvarint(all.size());
                for (byte[] k : order) {
                    K same = key.takeKey(k, 0, k.length);
                    key.putElement(to, same);
                    value.putElement(to, all.get(same));
                }
                to.measure(from);
            }

            @Override
            Map<K, V> take(Stored from) {
                Stored in = from.inside();
                Map<K, V> all = new LinkedHashMap<>();
                for (long left = in.uvarint(); left > 0; left--) {
                    K k = key.takeElement(in);
                    all.put(k, value.takeElement(in));
                }
                return all;
            }

            @Override
            public Object json(Map<K, V> all) {
                Map<String, Object> to = new LinkedHashMap<>();
                if (all != null) {
                    all.forEach((k, v) -> to.put(String.valueOf(key.json(k)), value.json(v)));
                }
                return to;
            }

            @Override
            Map<K, V> convert(Object json, String at) {
                if (!(json instanceof Map<?, ?>)) {
                    return null;
                }
                Map<K, V> all = new LinkedHashMap<>();
                Json.members(json).forEach((k, v) -> all.put(key.of(key == TEXT ? k : Json.word(k), at), value.of(v, at + "." + k)));
                return all;
            }
        };
    }
}
