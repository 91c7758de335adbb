package weir.testing;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeSet;
import weir.Kind;
import weir.runtime.Trial;
import weir.runtime.Trial.Answer;
import weir.runtime.Trial.Cause;

/** Stores the state and timers of a function under test between calls. Times are in microseconds. */
final class StateStore {
    /** The state and timers of one key. */
    static final class Key {
        final Map<Integer, byte[]> framed = new HashMap<>();
        final TreeSet<Alarm> timers = new TreeSet<>(Comparator.comparingLong(Alarm::at).thenComparingInt(Alarm::timer));
        private final Map<Integer, Long> since = new HashMap<>(); // the start of each state's TTL
        private final Map<Integer, Desk.Entries> hosted = new HashMap<>();

        /** Returns the entries of a map or list. */
        Desk.Entries hosted(int state) {
            return hosted.computeIfAbsent(state, s -> new Desk.Entries());
        }
    }

    record Alarm(long at, int timer) {}

    final Key broadcast = new Key(); // contains the broadcast maps
    private final Map<List<Object>, Key> keys = new LinkedHashMap<>();
    private final Trial trial;

    StateStore(Trial trial) {
        this.trial = trial;
    }

    /** Prepares a key for a call: removes its expired state, and creates the key if it is new. */
    void prepare(List<Object> key, long clock) {
        expire(key, clock);
        keys.computeIfAbsent(key, n -> new Key());
    }

    /** Returns the state of a prepared key. */
    Key get(List<Object> key) {
        return keys.get(key);
    }

    /** Returns the unexpired state of a key that a test names. The state of an unknown key is empty. */
    Key find(Object[] key, long clock) {
        List<Object> found = Arrays.asList(key);
        for (List<Object> known : keys.keySet()) { // 5 finds the key 5L
            if (known.toString().equals(found.toString())) {
                found = known;
            }
        }
        expire(found, clock);
        return keys.getOrDefault(found, new Key());
    }

    /** Returns the earliest due timer of each key. */
    List<Cause> dueTimers(long watermark, long clock) {
        List<Cause> due = new ArrayList<>();
        keys.forEach((key, k) -> k.timers.stream().filter(a -> isDue(a, watermark, clock)).findFirst()
                .ifPresent(a -> due.add(new Cause(null, a.timer(), a.at(), Kind.INSERT, 0, key))));
        return due;
    }

    private boolean isDue(Alarm a, long watermark, long clock) {
        return trial.isEvent(a.timer()) ? watermark != Harness.NO_TIME && a.at() <= watermark : a.at() <= clock;
    }

    void removeTimer(Cause timer) {
        keys.get(timer.key()).timers.remove(new Alarm(timer.time(), timer.number()));
    }

    /** Removes the state of a key whose TTL has passed. */
    private void expire(List<Object> key, long clock) {
        Key k = keys.get(key);
        List<Map<String, Object>> states = trial.part("state");
        for (int i = 0; k != null && i < states.size(); i++) {
            long ttl = (Long) states.get(i).get("ttl_ms") * 1000;
            if (ttl == 0) {
                continue;
            }
            Long since = k.since.get(i);
            if (since != null && clock >= since + ttl) {
                k.framed.remove(i);
                k.since.remove(i);
            } else if (since != null && states.get(i).get("ttl_on").equals("read_write")) {
                k.since.put(i, clock);
            }
            Desk.Entries all = k.hosted(i);
            all.keySet().removeIf(e -> clock >= all.since.getOrDefault(e, clock) + ttl);
        }
    }

    /** Applies the state writes and timer changes of a call. */
    void apply(Answer answer, List<List<Object>> slots, long clock) {
        for (Trial.Write w : answer.writes()) {
            Key k = keys.get(slots.get(w.slot()));
            if (w.value() == null) {
                k.framed.remove(w.state());
            } else {
                k.framed.put(w.state(), w.value());
                k.since.put(w.state(), clock);
            }
        }
        for (Trial.Change c : answer.timers()) {
            TreeSet<Alarm> timers = keys.get(slots.get(c.slot())).timers;
            Alarm alarm = new Alarm(c.at(), c.timer());
            if (c.set()) {
                timers.add(alarm);
            } else {
                timers.remove(alarm);
            }
        }
    }
}
