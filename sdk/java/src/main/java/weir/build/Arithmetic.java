package weir.build;

import java.util.List;
import org.teavm.interop.Import;
import org.teavm.model.AnnotationHolder;
import org.teavm.model.AnnotationValue;
import org.teavm.model.BasicBlock;
import org.teavm.model.ClassHolder;
import org.teavm.model.ClassHolderTransformer;
import org.teavm.model.ClassHolderTransformerContext;
import org.teavm.model.ElementModifier;
import org.teavm.model.Instruction;
import org.teavm.model.MethodDescriptor;
import org.teavm.model.MethodHolder;
import org.teavm.model.MethodReference;
import org.teavm.model.ValueType;
import org.teavm.model.emit.ProgramEmitter;
import org.teavm.model.emit.ValueEmitter;
import org.teavm.model.instructions.BinaryInstruction;
import org.teavm.model.instructions.BinaryOperation;
import org.teavm.model.instructions.IntegerConstantInstruction;
import org.teavm.model.instructions.InvocationType;
import org.teavm.model.instructions.InvokeInstruction;
import org.teavm.model.instructions.LongConstantInstruction;
import org.teavm.model.instructions.NumericOperandType;

/**
 * Implements the functions of {@link Math}, which the compiler expects from the host, because Weir's hosts provide
 * none. It also turns a division by zero into an exception.
 */
final class Arithmetic implements ClassHolderTransformer {
    private static final String MODULE = "teavmMath";
    private static final String INSTEAD = "weir.runtime.Maths";
    private static final List<String> LIBRARIES = List.of("java.", "org.teavm.", "kotlin."); // which have no such calls
    private static final List<String> BOXED = List.of("java.lang.Double", "java.lang.Float");
    private static final List<MethodDescriptor> ASKED =
            List.of(new MethodDescriptor("isNaN", ValueType.BOOLEAN), new MethodDescriptor("isInfinite", ValueType.BOOLEAN));

    @Override
    public void transformClass(ClassHolder cls, ClassHolderTransformerContext context) {
        if (LIBRARIES.stream().noneMatch(cls.getName()::startsWith)) {
            cls.getMethods().forEach(Arithmetic::ask);
            if (!cls.getName().equals(INSTEAD)) {
                cls.getMethods().forEach(Arithmetic::divide);
            }
        }
        if (!cls.getName().equals("java.lang.Math")) {
            return;
        }
        for (MethodHolder m : cls.getMethods()) {
            AnnotationHolder imported = m.getAnnotations().get(Import.class.getName());
            AnnotationValue module = imported == null ? null : imported.getValue("module");
            if (module == null || !module.getString().equals(MODULE) || !hasInstead(m.getDescriptor())) {
                continue;
            }
            m.getModifiers().remove(ElementModifier.NATIVE);
            m.getAnnotations().remove(Import.class.getName());
            if (m.getAnnotations().get("org.teavm.backend.javascript.spi.GeneratedBy") != null) {
                m.getAnnotations().remove("org.teavm.backend.javascript.spi.GeneratedBy");
            }
            ProgramEmitter body = ProgramEmitter.create(m, context.getHierarchy());
            ValueEmitter[] arguments = new ValueEmitter[m.parameterCount()];
            for (int i = 0; i < arguments.length; i++) {
                arguments[i] = body.var(i + 1, m.parameterType(i));
            }
            body.invoke(new MethodReference(INSTEAD, m.getDescriptor()), arguments).returnValue();
        }
    }

    /**
     * Rewrites method calls on boxed numbers. The compiler mistakes {@code d.isNaN()} for {@code Double.isNaN(d)}, and
     * generates code that no engine accepts.
     */
    private static void ask(MethodHolder m) {
        if (m.getProgram() == null) {
            return;
        }
        for (BasicBlock block : m.getProgram().getBasicBlocks()) {
            for (Instruction i : block) {
                if (i instanceof InvokeInstruction call && call.getInstance() != null
                        && BOXED.contains(call.getMethod().getClassName()) && ASKED.contains(call.getMethod().getDescriptor())) {
                    call.setMethod(new MethodReference(INSTEAD, call.getMethod().getName(), ValueType.object("java.lang.Number"), ValueType.BOOLEAN));
                    call.setArguments(call.getInstance());
                    call.setInstance(null);
                    call.setType(InvocationType.SPECIAL);
                }
            }
        }
    }

    /** Replaces each integer division with a method call, unless the divisor is a constant. */
    private static void divide(MethodHolder m) {
        if (m.getProgram() == null) {
            return;
        }
        for (BasicBlock block : m.getProgram().getBasicBlocks()) {
            for (Instruction i = block.getFirstInstruction(); i != null; i = i.getNext()) {
                if (!(i instanceof BinaryInstruction b) || isSafe(b)) {
                    continue;
                }
                ValueType type = b.getOperandType() == NumericOperandType.INT ? ValueType.INTEGER : ValueType.LONG;
                InvokeInstruction call = new InvokeInstruction();
                call.setType(InvocationType.SPECIAL);
                call.setMethod(new MethodReference(INSTEAD, b.getOperation() == BinaryOperation.DIVIDE ? "divide" : "remainder", type, type, type));
                call.setArguments(b.getFirstOperand(), b.getSecondOperand());
                call.setReceiver(b.getReceiver());
                call.setLocation(b.getLocation());
                b.replace(call);
                i = call;
            }
        }
    }

    /**
     * Whether an instruction already has Java's semantics: it is not an integer division, or its divisor is a constant
     * that is defined right before it.
     */
    private static boolean isSafe(BinaryInstruction b) {
        boolean divides = b.getOperation() == BinaryOperation.DIVIDE || b.getOperation() == BinaryOperation.MODULO;
        boolean whole = b.getOperandType() == NumericOperandType.INT || b.getOperandType() == NumericOperandType.LONG;
        if (!divides || !whole) {
            return true;
        }
        long by = 0;
        if (b.getPrevious() instanceof IntegerConstantInstruction c && c.getReceiver() == b.getSecondOperand()) {
            by = c.getConstant();
        } else if (b.getPrevious() instanceof LongConstantInstruction c && c.getReceiver() == b.getSecondOperand()) {
            by = c.getConstant();
        }
        return by != 0 && by != -1;
    }

    private static boolean hasInstead(MethodDescriptor m) {
        return !m.getName().equals("random") && !m.getName().startsWith("pow"); // the compiler has its own
    }
}
