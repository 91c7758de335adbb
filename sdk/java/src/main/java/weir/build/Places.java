package weir.build;

import java.util.List;
import org.teavm.ast.InvocationExpr;
import org.teavm.backend.wasm.intrinsics.WasmIntrinsic;
import org.teavm.backend.wasm.intrinsics.WasmIntrinsicManager;
import org.teavm.backend.wasm.model.expression.WasmBlock;
import org.teavm.backend.wasm.model.expression.WasmExpression;
import org.teavm.model.BasicBlock;
import org.teavm.model.ClassReader;
import org.teavm.model.ElementModifier;
import org.teavm.model.Instruction;
import org.teavm.model.ListableClassReaderSource;
import org.teavm.model.MethodReader;
import org.teavm.model.MethodReference;
import org.teavm.model.Program;
import org.teavm.model.TextLocation;

/**
 * Names a module's functions after the first lines of their methods, as in {@code shop.Cart.add(Cart.java:12)}. The
 * host reports that name when it aborts a call for its time or memory. This costs a few bytes per method, and nothing
 * at run time.
 */
final class Places implements WasmIntrinsic {
    private static final List<String> LIBRARIES = List.of("java.", "org.teavm.", "kotlin.", "weir.runtime.");

    /** Whether this is the marker call for the names. Functions are accessible only while calls are compiled. */
    @Override
    public boolean isApplicable(MethodReference method) {
        return method.getClassName().equals("weir.runtime.Exports") && method.getName().equals("nameFunctions");
    }

    @Override
    public WasmExpression apply(InvocationExpr invocation, WasmIntrinsicManager manager) {
        if (manager.getClassHierarchy().getClassSource() instanceof ListableClassReaderSource all) {
            for (String name : all.getClassNames()) {
                if (LIBRARIES.stream().noneMatch(name::startsWith)) {
                    name(all.get(name), manager);
                }
            }
        }
        return new WasmBlock(false); // no code
    }

    private static void name(ClassReader cls, WasmIntrinsicManager manager) {
        for (MethodReader m : cls.getMethods()) {
            TextLocation at = m.getProgram() instanceof Program p ? beginning(p) : null;
            if (at != null) {
                String file = at.getFileName().substring(at.getFileName().lastIndexOf('/') + 1);
                String place = cls.getName() + "." + m.getName() + "(" + file + ":" + at.getLine() + ")";
                manager.getFunctions().forMethod(m.getReference(), m.hasModifier(ElementModifier.STATIC))
                        .setName(place.replaceAll("[^ -~]", "_")); // the compiler writes one byte per character
            }
        }
    }

    /** Returns the first executable line of a method. */
    private static TextLocation beginning(Program p) {
        TextLocation first = null;
        for (BasicBlock b : p.getBasicBlocks()) {
            for (Instruction i : b) {
                TextLocation at = i.getLocation();
                boolean known = at != null && at.getFileName() != null && at.getLine() > 0 && at.getInlining() == null;
                if (known && (first == null || at.getLine() < first.getLine())) {
                    first = at;
                }
            }
        }
        return first;
    }
}
