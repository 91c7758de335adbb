package weir.runtime;

import java.time.Duration;

/** A wait for a signal, which is withdrawn when it loses a race and restarts when it is awaited again. */
final class SignalStep<M> extends Completions.Step<M> {
    private final Journal journal;
    private final Project project;
    private final Class<M> type;
    private final String typename;
    private final Duration timeout;
    private final long started;
    private boolean active;
    private M signal;

    SignalStep(Completions owner, Journal journal, Project project, Class<M> type, Duration timeout) {
        super(owner);
        this.journal = journal;
        this.project = project;
        this.type = type;
        this.timeout = timeout;
        typename = Post.typenameOf(project, type);
        started = owner.clock();
    }

    private void start(String invalid, Integer rejected) {
        Long remaining = timeout == null ? null : Long.valueOf(Math.max(timeout.toMillis() - (owner.clock() - started) / 1000, 0));
        owner.start(new Exchange(Completions.EMPTY, "step", "signal", "typename", typename, "ms", remaining, "invalid", invalid, "index", rejected), this);
    }

    @Override
    void activate() {
        if (!active) {
            start(null, null);
            active = true;
        }
    }

    @Override
    void lose() {
        owner.withdraw(this);
        active = false;
    }

    /** Decodes a signal on arrival, so that an invalid one cannot win a race. */
    @Override
    boolean accept(Exchange completion) {
        if (!completion.text("code").isEmpty()) {
            return true;
        }
        try {
            signal = Post.decode(project, type, completion.body);
            return true;
        } catch (RuntimeException failure) {
            start("read a message of type " + typename + ": " + failure.getMessage(), index);
            return false;
        }
    }

    @Override
    M result(Exchange completion) {
        journal.check(completion);
        return signal;
    }
}
