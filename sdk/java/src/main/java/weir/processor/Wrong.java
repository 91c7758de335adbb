package weir.processor;

import javax.lang.model.element.Element;

/** An error in a declaration, with its position. */
final class Wrong extends RuntimeException {
    private static final long serialVersionUID = 1;

    final transient Element at;

    Wrong(Element at, String why) {
        super(why);
        this.at = at;
    }
}
