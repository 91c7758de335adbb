package weir.processor;

import java.io.IOException;
import java.io.Writer;
import java.lang.annotation.Annotation;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;
import javax.annotation.processing.AbstractProcessor;
import javax.annotation.processing.RoundEnvironment;
import javax.annotation.processing.SupportedAnnotationTypes;
import javax.lang.model.SourceVersion;
import javax.lang.model.element.Element;
import javax.lang.model.element.ExecutableElement;
import javax.lang.model.element.TypeElement;
import javax.lang.model.util.ElementFilter;
import javax.tools.Diagnostic;
import weir.Aggregate;
import weir.Broadcast;
import weir.Columns;
import weir.Function;
import weir.Input;
import weir.Keyed;
import weir.Message;
import weir.OnAnswer;
import weir.OnMessage;
import weir.OnTimer;
import weir.Pipeline;
import weir.Scalar;
import weir.Stateful;
import weir.Workflow;

/**
 * Finds the functions of a project. It generates a class for each function, row class and state class, and the main
 * class.
 */
@SupportedAnnotationTypes("weir.*")
public final class Processor extends AbstractProcessor {
    private static final String MAIN = "weir.generated";

    private final Map<String, Declared> functions = new LinkedHashMap<>();
    private ExecutableElement pipeline;
    private final Set<String> told = new HashSet<>();
    private boolean wrong;

    @Override
    public SourceVersion getSupportedSourceVersion() {
        return SourceVersion.latestSupported();
    }

    @Override
    public boolean process(Set<? extends TypeElement> annotations, RoundEnvironment round) {
        if (annotations.isEmpty()) {
            return false;
        }
        Model model = new Model(processingEnv);
        each(round, Function.class, m -> {
            Declared f = declare(new Declared(model, m, nameOf(m), "", false));
            needs(f, m.getAnnotation(Function.class).changelog(), m.getAnnotation(Function.class).positions());
            f.input(m, List.of());
        });
        each(round, Keyed.class, m -> {
            Declared f = declare(new Declared(model, m, nameOf(m), "", true));
            needs(f, m.getAnnotation(Keyed.class).changelog(), m.getAnnotation(Keyed.class).positions());
            f.input(m, List.of(m.getAnnotation(Keyed.class).value()));
        });
        each(round, Stateful.class, m -> declare(new Declared(model, m, nameOf(m), m.getAnnotation(Stateful.class).value(), true)).message(m, false));
        each(round, Workflow.class, m -> {
            Declared f = declare(new Declared(model, m, nameOf(m), m.getAnnotation(Workflow.class).value(), true));
            f.awaits.workflow = true;
            f.message(m, false);
        });
        each(round, Scalar.class, m -> declare(new Declared(model, m, nameOf(m), "", false)).scalar(m));
        each(round, Columns.class, m -> declare(new Declared(model, m, nameOf(m), "", false)).columns(m));
        for (TypeElement c : ElementFilter.typesIn(round.getElementsAnnotatedWith(Aggregate.class))) {
            String own = c.getAnnotation(Aggregate.class).value();
            String name = nameOf(c);
            guarded(() -> declare(new Declared(model, c, own.isEmpty() ? Character.toLowerCase(name.charAt(0)) + name.substring(1) : own, "", false)).aggregate(c));
        }
        for (TypeElement c : ElementFilter.typesIn(round.getElementsAnnotatedWith(Message.class))) {
            guarded(() -> model.message(c.asType(), c));
        }
        each(round, Input.class, m -> find(m, m.getAnnotation(Input.class).value()).input(m, List.of(m.getAnnotation(Input.class).key())));
        each(round, Broadcast.class, m -> find(m, m.getAnnotation(Broadcast.class).value()).broadcast(m)); // broadcast inputs come last
        each(round, OnTimer.class, m -> find(m, m.getAnnotation(OnTimer.class).value()).timer(m));
        each(round, OnMessage.class, m -> find(m, m.getAnnotation(OnMessage.class).value()).message(m, false));
        each(round, OnAnswer.class, m -> find(m, m.getAnnotation(OnAnswer.class).value()).message(m, true));
        each(round, Pipeline.class, this::declare);
        if (!functions.isEmpty() && !round.errorRaised() && !wrong) {
            write(model);
        }
        return false;
    }

    private static String nameOf(Element e) {
        return e.getSimpleName().toString();
    }

    private void guarded(Runnable step) {
        try {
            step.run();
        } catch (Wrong e) {
            wrong = true;
            if (!told.add(e.at + ": " + e.getMessage())) { // two functions have the same class
                return;
            }
            processingEnv.getMessager().printMessage(Diagnostic.Kind.ERROR, e.getMessage(), e.at);
        }
    }

    private void each(RoundEnvironment round, Class<? extends Annotation> annotation, Consumer<ExecutableElement> take) {
        ElementFilter.methodsIn(round.getElementsAnnotatedWith(annotation)).forEach(m -> guarded(() -> take.accept(m)));
    }

    private static void needs(Declared f, boolean changelog, boolean positions) {
        if (changelog) {
            f.needs("changelog");
        }
        if (positions) {
            f.needs("positions");
        }
    }

    private Declared declare(Declared f) {
        if (functions.putIfAbsent(f.name, f) != null) {
            throw new Wrong(f.main, "another function has the name " + f.name);
        }
        return f;
    }

    private void declare(ExecutableElement m) {
        if (pipeline != null) {
            throw new Wrong(m, "the module already declares a pipeline: " + nameOf(pipeline));
        }
        if (m.getParameters().size() != 1 || !m.getParameters().get(0).asType().toString().equals("weir.Flow")) {
            throw new Wrong(m, "it must take a Flow: " + nameOf(m) + "(Flow flow)");
        }
        Declared.owner(m);
        pipeline = m;
    }

    private Declared find(Element at, String name) {
        Declared f = functions.get(name);
        if (f == null) {
            throw new Wrong(at, "unknown function " + name + "; available: " + String.join(", ", functions.keySet()));
        }
        return f;
    }

    private void write(Model model) {
        List<String> all = new ArrayList<>();
        for (Declared f : functions.values()) {
            guarded(() -> write(f.packageName, f.className, new Written(f).source()));
            all.add(f.packageName + "." + f.className + ".function()");
        }
        model.shapes().forEach((shape, json) -> write(shape.packageName, shape.name, shape.source(json)));
        StringBuilder b = new StringBuilder(Text.HEAD).append("package ").append(MAIN).append(";\n\n/** The entry point of the module. */\n")
                .append("public final class Main extends weir.runtime.Project {\n");
        method(b, "public weir.runtime.Function[] functions()", "return new weir.runtime.Function[] {" + lines(all) + "}");
        method(b, "protected weir.runtime.Shape<?>[] messages()", "return new weir.runtime.Shape<?>[] {" + lines(model.messages()) + "}");
        if (pipeline != null) {
            String own = pipeline.getAnnotation(Pipeline.class).value();
            method(b, "protected String pipeline()", "return " + Text.quote(own.isEmpty() ? nameOf(pipeline) : own));
            String in = model.packageOf(pipeline);
            String name = pipeline.getEnclosingElement().getSimpleName() + "_" + nameOf(pipeline); // next to it, because it need not be public
            write(in, name, Text.HEAD + "package " + in + ";\n\n/** Declares the pipeline. */\npublic final class " + name + " {\n    private " + name
                    + "() {}\n\n    public static void declare(weir.Flow flow) {\n        " + Declared.owner(pipeline) + "(flow);\n    }\n}\n");
            method(b, "protected void declare(weir.Flow flow)", in + "." + name + ".declare(flow)");
        }
        write(MAIN, "Main", b.append("    /** Runs once in the sandbox, before anything else. */\n    public static void main(String[] arguments) {\n"
                + "        weir.runtime.Exports.begin(new Main());\n    }\n}\n").toString());
    }

    private static String lines(List<String> all) {
        return "\n            " + String.join(",\n            ", all) + "\n        ";
    }

    private static void method(StringBuilder to, String head, String statement) {
        to.append("    @Override\n    ").append(head).append(" {\n        ").append(statement).append(";\n    }\n\n");
    }

    private void write(String in, String name, String source) {
        try (Writer to = processingEnv.getFiler().createSourceFile(in + "." + name).openWriter()) {
            to.write(source);
        } catch (IOException e) {
            processingEnv.getMessager().printMessage(Diagnostic.Kind.ERROR, "cannot write " + in + "." + name + ": " + e.getMessage());
        }
    }
}
