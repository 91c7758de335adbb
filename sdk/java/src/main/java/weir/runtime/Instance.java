package weir.runtime;

import java.util.Arrays;
import java.util.HashMap;
import java.util.Map;

/** A running module, with its manifest and its open functions. */
public final class Instance {
    private static final String SDK = "},\"sdk\":\"java/0.1.0\",\"requires\":[";
    private static final int OPEN = 1 << Abi.OPEN_FUNCTION | 1 << Abi.OPEN_CONFIG | 1 << Abi.OPEN_CAPABILITIES | 1 << Abi.OPEN_SCHEMAS
            | 1 << Abi.OPEN_ASSET;
    private static final int MAX_OPEN = 1024;

    private final Project project;
    private final Function[] functions;
    private final Host host;
    private final Container question = new Container();
    private final Buffer answer = new Buffer();
    private Operator[] open = {};

    Instance(Project project, Host host) {
        this.project = project;
        functions = project.functions();
        this.host = host;
    }

    private void begin() {
        answer.clear();
        if (Memory.isSandbox()) {
            answer.start = -Memory.address(answer.bytes) & 7;
            answer.size = answer.start;
        }
    }

    /** The manifest. */
    static String manifest(Project project) {
        Function[] functions = project.functions();
        int minor = Abi.ABI_MINOR;
        for (Function f : functions) {
            minor = Math.max(minor, f.minor);
        }
        StringBuilder all = new StringBuilder("{\"abi\":{\"major\":").append(Abi.ABI_MAJOR).append(",\"minor\":").append(minor).append(SDK);
        String before = "";
        for (String capability : new String[] {"broadcast", "changelog", "hosted_state", "nested", "positions"}) {
            for (Function f : functions) {
                if (f.requires.contains(capability)) {
                    all.append(before).append('"').append(capability).append('"');
                    before = ",";
                    break;
                }
            }
        }
        all.append("],\"functions\":[");
        for (int i = 0; i < functions.length; i++) {
            all.append(i == 0 ? "" : ",").append(functions[i].manifest);
        }
        String graph = project.graph();
        return all.append(graph.isEmpty() ? "]" : "],\"graph\":" + graph).append('}').toString();
    }

    Buffer describe(byte[] bytes, int at, int size) {
        begin();
        try {
            question.open(bytes, at, size, Abi.KIND_DESCRIBE, 1 << Abi.DESCRIBE_PARAMS);
            answer.letters(manifest(project));
        } catch (RuntimeException e) {
            answer.letters(Json.write(Map.of("error", Operator.reason(e))));
        }
        return answer;
    }

    Buffer open(byte[] bytes, int at, int size) {
        String why = null;
        try {
            question.open(bytes, at, size, Abi.KIND_OPEN, OPEN);
            Operator o = find().open(new Opening(project, find(), host, config(), assets()));
            if (open.length == MAX_OPEN) {
                throw new IllegalStateException("more than " + MAX_OPEN + " functions are open in this instance: start a new instance");
            }
            open = Arrays.copyOf(open, open.length + 1);
            open[open.length - 1] = o;
        } catch (RuntimeException e) {
            why = e.getMessage() == null ? Operator.reason(e) : e.getMessage();
        }
        begin();
        answer.container(Abi.KIND_OPENED, 1);
        if (why == null) {
            answer.section(Abi.OPENED_HANDLE, 0, true);
            answer.put32(open.length - 1);
            answer.put32(Sandbox.PROGRESS);
        } else {
            answer.section(Abi.OPENED_ERROR, 0, true);
            answer.letters(why);
        }
        answer.end();
        return answer;
    }

    private Function find() {
        String name = question.text(Abi.OPEN_FUNCTION);
        for (Function f : functions) {
            if (!f.name.equals(name)) {
                continue;
            }
            String granted = "\n" + question.text(Abi.OPEN_CAPABILITIES) + "\n";
            for (String capability : f.requires.split(" ")) {
                if (!capability.isEmpty() && !granted.contains("\n" + capability + "\n")) {
                    throw new IllegalStateException("the function requires the capability " + capability + ", which was not granted: upgrade the host");
                }
            }
            return f;
        }
        throw new IllegalArgumentException("this module has no function " + name);
    }

    private String config() {
        String text = question.text(Abi.OPEN_CONFIG);
        return text.isEmpty() ? "{}" : text;
    }

    private Map<String, byte[]> assets() {
        Map<String, byte[]> all = new HashMap<>();
        for (int i = 0;; i++) {
            int at = question.find(Abi.OPEN_ASSET, -1, i);
            if (at < 0) {
                return all;
            }
            int end = at + question.size;
            int name = Memory.get32(question.bytes, at);
            int body = at + (4 + name + 7 & ~7);
            all.put(Texts.read(question.bytes, at + 4, name), Arrays.copyOfRange(question.bytes, body, end));
        }
    }

    Buffer call(int handle, byte[] bytes, int at, int size) {
        begin();
        if (handle < 0 || handle >= open.length) {
            Operator.refuse(answer, "invalid function handle");
        } else {
            open[handle].call(bytes, at, size, answer);
        }
        return answer;
    }
}
