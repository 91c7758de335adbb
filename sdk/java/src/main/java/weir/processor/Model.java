package weir.processor;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.Deque;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import javax.annotation.processing.ProcessingEnvironment;
import javax.lang.model.element.AnnotationMirror;
import javax.lang.model.element.Element;
import javax.lang.model.element.ElementKind;
import javax.lang.model.element.ExecutableElement;
import javax.lang.model.element.Modifier;
import javax.lang.model.element.RecordComponentElement;
import javax.lang.model.element.TypeElement;
import javax.lang.model.element.VariableElement;
import javax.lang.model.type.ArrayType;
import javax.lang.model.type.DeclaredType;
import javax.lang.model.type.TypeKind;
import javax.lang.model.type.TypeMirror;
import javax.lang.model.type.WildcardType;
import javax.lang.model.util.ElementFilter;
import weir.Aggregate;
import weir.Decimal;
import weir.Message;
import weir.Name;
import weir.State;

/** Maps Java types to columns. */
final class Model {
    private static final String PLAIN = "io.weir/json";

    private final ProcessingEnvironment env;
    private final Map<String, Shape> shapes = new LinkedHashMap<>();
    private final Set<String> written = new HashSet<>(); // in JSON, too
    private final Deque<String> inside = new ArrayDeque<>();

    Model(ProcessingEnvironment env) {
        this.env = env;
    }

    String packageOf(Element e) {
        return env.getElementUtils().getPackageOf(e).getQualifiedName().toString();
    }

    String doc(Element e) {
        return env.getElementUtils().getDocComment(e);
    }

    /** Returns all requested classes, and whether each has a JSON encoding. */
    Map<Shape, Boolean> shapes() {
        Map<Shape, Boolean> all = new LinkedHashMap<>();
        shapes.values().forEach(s -> all.put(s, written.contains(s.java())));
        return all;
    }

    /** Marks a class of a configuration or of messages for JSON encoding. */
    void inJson(Shape s) {
        if (written.add(s.java())) {
            for (Shape.Member m : s.members) { // and its members
                shapes.values().stream().filter(in -> m.is().of().contains(in.constant())).toList().forEach(this::inJson);
            }
        }
    }

    /** The shape of a class of messages. */
    Shape message(TypeMirror t, Element where) {
        Shape s = find(t, where); // a message can consist of its type alone
        inJson(s);
        Message marked = s.of.getAnnotation(Message.class);
        s.typename = marked == null ? PLAIN : marked.value();
        return s;
    }

    /** The expressions of all classes of messages. */
    List<String> messages() {
        return shapes.values().stream().filter(s -> s.typename != null).map(Shape::constant).toList();
    }

    /** The columns of a record of arrays. */
    List<Whole> sheet(TypeMirror t, Element where) {
        if (!(t instanceof DeclaredType d) || d.asElement().getKind() != ElementKind.RECORD) {
            throw new Wrong(where, t + " is not a record of arrays, such as: record Points(long[] id, double[] a) {}");
        }
        List<Whole> all = new ArrayList<>();
        for (RecordComponentElement c : ElementFilter.recordComponentsIn(d.asElement().getEnclosedElements())) {
            if (!(c.asType() instanceof ArrayType values)) {
                throw new Wrong(where, c + " is not an array with one value per row");
            }
            TypeMirror one = values.getComponentType();
            Name own = c.getAnnotation(Name.class);
            String name = c.getSimpleName().toString();
            all.add(new Whole(name, own == null ? name : own.value(), java(one), column(one, List.of(c, c.getAccessor()), false)));
        }
        return all;
    }

    /** Returns a type as source code, without its annotations. */
    String java(TypeMirror t) {
        if (t.getKind().isPrimitive()) {
            return t.getKind().name().toLowerCase(java.util.Locale.ROOT);
        }
        if (t.getKind() == TypeKind.ARRAY) {
            return "byte[]";
        }
        if (t instanceof WildcardType w) {
            return java(w.getExtendsBound());
        }
        String name = erased(t);
        List<? extends TypeMirror> of = t instanceof DeclaredType d ? d.getTypeArguments() : List.of();
        return of.isEmpty() ? name : name + "<" + String.join(", ", of.stream().map(this::java).toList()) + ">";
    }

    /** Returns the name of a class without its type arguments. */
    String erased(TypeMirror t) {
        return t instanceof DeclaredType d ? ((TypeElement) d.asElement()).getQualifiedName().toString() : t.toString();
    }

    static TypeMirror argument(TypeMirror t, int i, Element where) {
        List<? extends TypeMirror> all = ((DeclaredType) t).getTypeArguments();
        if (all.size() <= i) {
            throw new Wrong(where, "specify the type argument, such as <String>");
        }
        return all.get(i) instanceof WildcardType w && w.getExtendsBound() != null ? w.getExtendsBound() : all.get(i);
    }

    private static boolean saysNullable(List<? extends AnnotationMirror> all) {
        return all.stream().anyMatch(a -> a.getAnnotationType().asElement().getSimpleName().contentEquals("Nullable"));
    }

    private static boolean isBoxed(String java) {
        return List.of("java.lang.Boolean", "java.lang.Byte", "java.lang.Short", "java.lang.Integer", "java.lang.Long", "java.lang.Float",
                "java.lang.Double").contains(java);
    }

    /** Returns the column of a component, field or parameter, whose annotations can be on several elements. */
    Column column(TypeMirror t, List<? extends Element> at, boolean lenient) {
        Element where = at.get(0);
        boolean nullable = isBoxed(java(t)) || saysNullable(t.getAnnotationMirrors()) || at.stream().anyMatch(e -> saysNullable(e.getAnnotationMirrors()))
                || lenient && !t.getKind().isPrimitive();
        Column c = plain(t, at, where);
        return nullable ? c.nullable() : c;
    }

    /** The column of an element of a list or map, or of a state that is a value. */
    Column element(TypeMirror t, Element where) {
        Column c = plain(t, List.of(where), where);
        return saysNullable(t.getAnnotationMirrors()) ? c.nullable() : c;
    }

    private Column plain(TypeMirror t, List<? extends Element> at, Element where) {
        String java = t.getKind() == TypeKind.ARRAY ? t.toString().contains("byte") ? "byte[]" : t.toString() : erased(t);
        if (t.getKind().isPrimitive()) {
            java = java(t);
        }
        Column leaf = Column.leaf(java);
        if (leaf != null) {
            return leaf;
        }
        switch (java) {
            case "java.math.BigDecimal" -> {
                Decimal d = at.stream().map(e -> e.getAnnotation(Decimal.class)).filter(a -> a != null).findFirst()
                        .orElseThrow(() -> new Wrong(where, "specify the precision and scale: @Decimal(precision = 10, scale = 2)"));
                return Column.decimal(d.precision(), d.scale());
            }
            case "java.util.List" -> {
                return Column.list(element(argument(t, 0, where), where));
            }
            case "java.util.Map" -> {
                Column key = element(argument(t, 0, where), where);
                if (!key.isKey()) {
                    throw new Wrong(where, "a map cannot have keys of the type " + key.type());
                }
                return Column.map(key, element(argument(t, 1, where), where));
            }
            default -> {
                return t instanceof DeclaredType d && d.asElement().getKind() == ElementKind.ENUM ? Column.word(java) : Column.struct(shape(t, where));
            }
        }
    }

    /** The shape of a record or another class with fields. */
    Shape shape(TypeMirror t, Element where) {
        Shape s = find(t, where);
        if (s.members.isEmpty()) {
            throw new Wrong(where, s.java() + " has no fields that can be read and written");
        }
        return s;
    }

    private Shape find(TypeMirror t, Element where) {
        if (!(t instanceof DeclaredType d) || t.toString().startsWith("java.")) {
            throw new Wrong(where, t + " is not a valid column: use numbers, boolean, String, byte[], BigDecimal, java.time types, List, Map or records");
        }
        TypeElement of = (TypeElement) d.asElement();
        String name = of.getQualifiedName().toString();
        Shape known = shapes.get(name);
        if (known != null) {
            return known;
        }
        if (inside.contains(name)) {
            throw new Wrong(where, name + " is recursive, which columns do not support");
        }
        String in = env.getElementUtils().getPackageOf(of).getQualifiedName().toString();
        if (in.isEmpty()) {
            throw new Wrong(of, "it must be in a package");
        }
        for (Element e = of; e.getKind() != ElementKind.PACKAGE; e = e.getEnclosingElement()) {
            if (e.getModifiers().contains(Modifier.PRIVATE)) {
                throw new Wrong(e, "it must not be private");
            }
        }
        Shape s = new Shape(of, in, name.substring(in.length() + 1).replace('.', '_'));
        inside.push(name);
        try {
            members(of, s.members);
        } finally {
            inside.pop(); // other functions may use it too, and get the same error
        }
        shapes.put(name, s);
        return s;
    }

    private void members(TypeElement of, List<Shape.Member> to) {
        List<VariableElement> fields = ElementFilter.fieldsIn(of.getEnclosedElements());
        if (of.getKind() == ElementKind.RECORD) {
            for (RecordComponentElement c : ElementFilter.recordComponentsIn(of.getEnclosedElements())) {
                List<Element> at = new ArrayList<>(List.of(c, c.getAccessor()));
                fields.stream().filter(f -> f.getSimpleName().equals(c.getSimpleName())).forEach(at::add);
                to.add(member(c.asType(), at, false, "v." + c.getSimpleName() + "()", null));
            }
            return;
        }
        List<ExecutableElement> constructors = ElementFilter.constructorsIn(of.getEnclosedElements()).stream()
                .filter(c -> !c.getModifiers().contains(Modifier.PRIVATE)).toList();
        ExecutableElement longest = constructors.stream().max(Comparator.comparingInt(c -> c.getParameters().size()))
                .orElseThrow(() -> new Wrong(of, "it has no accessible constructor"));
        boolean state = of.getAnnotation(State.class) != null || of.getAnnotation(Aggregate.class) != null;
        if (!state && !longest.getParameters().isEmpty()) {
            for (VariableElement p : longest.getParameters()) {
                String name = p.getSimpleName().toString();
                List<Element> at = new ArrayList<>(List.of(p));
                fields.stream().filter(f -> f.getSimpleName().contentEquals(name)).forEach(at::add);
                to.add(member(p.asType(), at, false, getter(of, name), null));
            }
            return;
        }
        if (constructors.stream().noneMatch(c -> c.getParameters().isEmpty())) {
            throw new Wrong(of, "a state class requires a constructor without parameters: add one, or use a Value of a record");
        }
        for (VariableElement f : fields) {
            if (f.getModifiers().contains(Modifier.STATIC) || f.getModifiers().contains(Modifier.TRANSIENT)) {
                continue;
            }
            String name = f.getSimpleName().toString();
            boolean direct = !f.getModifiers().contains(Modifier.PRIVATE);
            if (direct && f.getModifiers().contains(Modifier.FINAL)) {
                throw new Wrong(f, "a state field must not be final");
            }
            String set = direct ? "v." + name + " = %s" : "v.set" + upper(name) + "(%s)";
            to.add(member(f.asType(), List.of(f), state, direct ? "v." + name : getter(of, name), set));
        }
    }

    private Shape.Member member(TypeMirror t, List<? extends Element> at, boolean lenient, String get, String set) {
        String name = at.stream().map(e -> e.getAnnotation(Name.class)).filter(a -> a != null).map(Name::value).findFirst()
                .orElse(at.get(0).getSimpleName().toString());
        return new Shape.Member(name, java(t), column(t, at, lenient), get, set);
    }

    private static String upper(String name) {
        return Character.toUpperCase(name.charAt(0)) + name.substring(1);
    }

    private static String getter(TypeElement of, String field) {
        Set<String> names = new HashSet<>();
        ElementFilter.methodsIn(of.getEnclosedElements()).stream().filter(m -> m.getParameters().isEmpty()).forEach(m -> names.add(m.getSimpleName().toString()));
        for (String name : List.of("get" + upper(field), "is" + upper(field), field)) {
            if (names.contains(name)) {
                return "v." + name + "()";
            }
        }
        throw new Wrong(of, "missing method get" + upper(field) + "() or " + field + "()");
    }
}
