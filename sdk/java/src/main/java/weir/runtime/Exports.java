package weir.runtime;

import org.teavm.backend.wasm.runtime.WasmSupport;
import org.teavm.interop.Export;

/** The functions that the host calls (abi/README.md, section 8). */
public final class Exports {
    private static Instance instance;
    private static byte[] argument;

    private Exports() {}

    /** Runs the generated main method, which calls {@link #begin}. */
    @Export(name = "_initialize")
    public static void initialize() {
        nameFunctions();
        WasmSupport.runWithArgs(new String[0]);
    }

    /** Makes the compiler name functions after their source locations. {@code weir.build.Places} implements it. */
    private static void nameFunctions() {}

    /** Registers the module's project. */
    public static void begin(Project project) {
        argument = new byte[64 << 10];
        instance = new Instance(project, Sandbox.HOST);
        Sandbox.HOST.progress(-1);
    }

    @Export(name = "weir_abi_v1")
    public static int abi() {
        return Abi.ABI_MINOR;
    }

    @Export(name = "weir_alloc")
    public static int alloc(int size) {
        if (argument.length < size + 8) {
            argument = null; // so that its memory can be reused
            argument = new byte[size + (size >> 2) + 8];
        }
        return Memory.address(argument) + 7 & ~7;
    }

    private static int place(int address) {
        return address - Memory.address(argument);
    }

    @Export(name = "weir_describe")
    public static long describe(int at, int size) {
        return packed(instance.describe(argument, place(at), size));
    }

    @Export(name = "weir_open")
    public static long open(int at, int size) {
        return packed(instance.open(argument, place(at), size));
    }

    @Export(name = "weir_call")
    public static long call(int handle, int at, int size) {
        return packed(instance.call(handle, argument, place(at), size));
    }

    /**
     * Returns a response aligned to 8 bytes. The collector may have moved the buffer since the response was started.
     */
    private static long packed(Buffer answer) {
        int size = answer.length();
        answer.room(8);
        int from = answer.start;
        int want = -Memory.address(answer.bytes) & 7;
        if (from != want) {
            System.arraycopy(answer.bytes, from, answer.bytes, want, size);
        }
        return (long) Memory.address(answer.bytes) + want << 32 | size;
    }
}
