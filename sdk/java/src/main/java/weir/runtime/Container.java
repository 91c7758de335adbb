package weir.runtime;

/** A table of sections, read in place (abi/README.md, section 5). */
final class Container {
    private static final int HEAD = 16;
    private static final int ENTRY = 16;

    byte[] bytes;
    int size; // of the section that was found last
    int index; // its index
    private int from;
    private int sections;

    /** Opens a container. Every required section must have its bit set in known. */
    void open(byte[] bytes, int from, int size, int kind, int known) {
        if (size < HEAD || Memory.get32(bytes, from) != Abi.CONTAINER_MAGIC) {
            throw new Unread("invalid container header");
        }
        this.bytes = bytes;
        this.from = from;
        sections = Memory.get16(bytes, from + 10);
        int all = Memory.get32(bytes, from + 4);
        if (all < 0 || all > size || all < HEAD + ENTRY * sections) {
            throw new Unread("invalid container size");
        }
        if (Memory.get16(bytes, from + 8) != kind) {
            throw new Unread("unexpected container kind");
        }
        for (int i = 0; i < sections; i++) {
            int entry = entry(i);
            int at = Memory.get32(bytes, entry + 8);
            int length = Memory.get32(bytes, entry + 12);
            if (at < 0 || length < 0 || at > all - length) {
                throw new Unread("a section is outside its container");
            }
            int id = Memory.get16(bytes, entry);
            if ((Memory.get16(bytes, entry + 2) & Abi.SECTION_MUST) != 0 && (id > 31 || (known >> id & 1) == 0)) {
                throw new Unread("unknown required section: rebuild the module with a newer SDK");
            }
        }
    }

    private int entry(int i) {
        return from + HEAD + ENTRY * i;
    }

    /** Returns the offset of a section's body, or -1. An index of -1 matches any section after the skipped ones. */
    int find(int id, int index, int skipped) {
        for (int i = 0; i < sections; i++) {
            int entry = entry(i);
            if (Memory.get16(bytes, entry) == id && (index < 0 || Memory.get32(bytes, entry + 4) == index) && skipped-- == 0) {
                size = Memory.get32(bytes, entry + 12);
                this.index = Memory.get32(bytes, entry + 4);
                return from + Memory.get32(bytes, entry + 8);
            }
        }
        size = 0;
        return -1;
    }

    int find(int id, int index) {
        return find(id, index, 0);
    }

    /** The text of a section; empty if there is none. */
    String text(int id) {
        int at = find(id, 0);
        return at < 0 ? "" : Texts.read(bytes, at, size);
    }
}
