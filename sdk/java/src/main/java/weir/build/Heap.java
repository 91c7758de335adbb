package weir.build;

import org.teavm.model.BasicBlock;
import org.teavm.model.ClassHolder;
import org.teavm.model.ClassHolderTransformer;
import org.teavm.model.ClassHolderTransformerContext;
import org.teavm.model.Instruction;
import org.teavm.model.MethodHolder;
import org.teavm.model.MethodReference;
import org.teavm.model.Program;
import org.teavm.model.ValueType;
import org.teavm.model.Variable;
import org.teavm.model.instructions.BinaryInstruction;
import org.teavm.model.instructions.BinaryOperation;
import org.teavm.model.instructions.ExitInstruction;
import org.teavm.model.instructions.IntegerConstantInstruction;
import org.teavm.model.instructions.InvocationType;
import org.teavm.model.instructions.InvokeInstruction;
import org.teavm.model.instructions.LongConstantInstruction;
import org.teavm.model.instructions.NumericOperandType;
import org.teavm.model.util.InstructionVariableMapper;

/** Fits a module's memory to Weir's sandbox, and fixes how the compiler's garbage collector allocates space. */
final class Heap implements ClassHolderTransformer {
    /**
     * The size of the reference stack, which has no overflow check. It never exceeds half of the engine's stack, which
     * the host limits to 4 MiB.
     */
    private static final int STACK = 5 << 19;
    /** The largest heap that fits into a function's 64 MiB, together with the collector's tables. */
    private static final int SIZE = 56 << 20;
    private static final int TOO_MUCH = 1 << 12; // in pages; below the module's declared maximum, which the engine checks itself

    @Override
    public void transformClass(ClassHolder cls, ClassHolderTransformerContext context) {
        for (MethodHolder m : cls.getMethods()) {
            switch (cls.getName() + "." + m.getName()) {
                case "org.teavm.runtime.GC.computeMinRequestedSize" -> more(m.getProgram());
                case "org.teavm.backend.wasm.WasmHeap.initHeap" -> {
                    set(m.getProgram(), 3, SIZE);
                    set(m.getProgram(), 4, STACK);
                }
                case "org.teavm.backend.wasm.runtime.WasiSupport.printOutOfMemory" -> tell(m.getProgram());
                default -> {}
            }
        }
    }

    /**
     * Requests 16 extra bytes for a large object, because a block with 4 bytes to spare would be rejected as too small.
     */
    private static void more(Program p) {
        for (BasicBlock b : p.getBasicBlocks()) {
            if (b.getLastInstruction() instanceof ExitInstruction exit) {
                LongConstantInstruction sixteen = new LongConstantInstruction();
                sixteen.setConstant(16);
                sixteen.setReceiver(p.createVariable());
                BinaryInstruction sum = new BinaryInstruction(BinaryOperation.ADD, NumericOperandType.LONG);
                sum.setFirstOperand(exit.getValueToReturn());
                sum.setSecondOperand(sixteen.getReceiver());
                sum.setReceiver(p.createVariable());
                exit.insertPrevious(sixteen);
                exit.insertPrevious(sum);
                exit.setValueToReturn(sum.getReceiver());
            }
        }
    }

    /** Overrides the value of a parameter. */
    private static void set(Program p, int parameter, int value) {
        Variable old = p.variableAt(parameter);
        IntegerConstantInstruction constant = constant(p, value);
        InstructionVariableMapper mapper = new InstructionVariableMapper(v -> v == old ? constant.getReceiver() : v);
        p.getBasicBlocks().forEach(mapper::apply);
        p.basicBlockAt(0).addFirst(constant);
    }

    /** Requests more memory than the host allows, so that the host can report why the module ends. */
    private static void tell(Program p) {
        IntegerConstantInstruction pages = constant(p, TOO_MUCH);
        InvokeInstruction grow = new InvokeInstruction();
        grow.setType(InvocationType.SPECIAL);
        grow.setMethod(new MethodReference("org.teavm.backend.wasm.WasmHeap", "growMemory", ValueType.INTEGER, ValueType.VOID));
        grow.setArguments(pages.getReceiver());
        Instruction first = p.basicBlockAt(0).getFirstInstruction();
        first.insertPrevious(pages);
        first.insertPrevious(grow);
    }

    private static IntegerConstantInstruction constant(Program p, int value) {
        IntegerConstantInstruction c = new IntegerConstantInstruction();
        c.setConstant(value);
        c.setReceiver(p.createVariable());
        return c;
    }
}
