package weir;

import weir.runtime.Host;

/** Writes lines to the pipeline's log. {@link System#out} is logged too. */
public final class Log {
    private Log() {}

    /** Logs a debug message. */
    public static void debug(String line) {
        Host.current().log(0, line);
    }

    /** Logs an informational message. */
    public static void info(String line) {
        Host.current().log(1, line);
    }

    /** Logs a warning. */
    public static void warn(String line) {
        Host.current().log(2, line);
    }

    /** Logs an error. To fail a row, throw an exception instead. */
    public static void error(String line) {
        Host.current().log(3, line);
    }
}
