package weir.runtime;

/** A function of a module, as the processor found it. */
public abstract class Function {
    final String name;
    final String manifest;
    final String requires; // capabilities, each followed by a space
    final Type<?>[] key;
    final Shape<?>[] inputs;
    final Shape<?>[] outputs;
    final Type<?>[] keys; // of maps; null for other states
    final Type<?>[] states; // keyed states, followed by broadcast states
    final int minor; // the minimum minor version of the ABI
    final int broadcasts; // the number of broadcast inputs, which come last

    protected Function(
            String name, String manifest, String requires, Type<?>[] key, Shape<?>[] inputs, Shape<?>[] outputs, Type<?>[] keys,
            Type<?>[] states, int minor, int broadcasts) {
        this.name = name;
        this.manifest = manifest;
        this.requires = requires;
        this.key = key;
        this.inputs = inputs;
        this.outputs = outputs;
        this.keys = keys;
        this.states = states;
        this.minor = minor;
        this.broadcasts = broadcasts;
    }

    /** Whether an input is a broadcast input, whose rows have no key. */
    final boolean isBroadcast(int input) {
        return input >= inputs.length - broadcasts;
    }

    /** Opens it. */
    public abstract Operator open(Opening opening);
}
