package weir.processor;

import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.net.URI;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import javax.tools.Diagnostic;
import javax.tools.DiagnosticCollector;
import javax.tools.JavaCompiler;
import javax.tools.JavaFileObject;
import javax.tools.SimpleJavaFileObject;
import javax.tools.ToolProvider;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Errors are reported at their source position. */
class ProcessorTest {
    private static final String HEAD = "package p; import weir.*; import java.time.*; import java.util.*; class C { record R(String k, long n) {} ";

    @TempDir
    Path dir;

    private List<String> compile(String code) {
        JavaCompiler javac = ToolProvider.getSystemJavaCompiler();
        DiagnosticCollector<JavaFileObject> said = new DiagnosticCollector<>();
        JavaFileObject source = new SimpleJavaFileObject(URI.create("string:///p/C.java"), JavaFileObject.Kind.SOURCE) {
            @Override
            public CharSequence getCharContent(boolean ignoreEncodingErrors) {
                return HEAD + code + "}";
            }
        };
        JavaCompiler.CompilationTask task = javac.getTask(null, null, said, List.of("-d", dir.toString()), null, List.of(source));
        task.setProcessors(List.of(new Processor()));
        task.call();
        return said.getDiagnostics().stream().filter(d -> d.getKind() == Diagnostic.Kind.ERROR).map(d -> d.getMessage(null)).toList();
    }

    @Test
    void errorsAreReportedWithAFix() {
        for (Map.Entry<String, String> e : Map.ofEntries(
                Map.entry("@Function R f(R r) { return r; }", "it must be static"),
                Map.entry("@Function private static R f(R r) { return r; }", "it must not be private"),
                Map.entry("@Function static void f() {}", "its first parameter must be the row"),
                Map.entry("@Function static int f(R r) { return 1; }", "it must return a row, a list of rows or void"),
                Map.entry("@Function static void f(R r, Value<Long> v) {}", "only a keyed function has state"),
                Map.entry("@Function static void f(R r, String s) {}", "unsupported parameter s:"),
                Map.entry("@Keyed(\"x\") static void f(R r) {}", "the key x is not a column of p.C.R: k:utf8,n:int64"),
                Map.entry("@Keyed(\"k\") static void f(R r, EventTimer t) {}", "timer t has no handler: add @OnTimer(\"f\") static void t(Instant at)"),
                Map.entry("@OnTimer(\"g\") static void t(Instant at) {}", "unknown function g"),
                Map.entry("@Keyed(\"k\") static void f(R r, @State(ttl = \"soon\") Value<Long> v) {}", "such as 30s, 15m, 24h or 7d"),
                Map.entry("record L(List<L> l) {} @Function static void f(L l) {}", "is recursive"),
                Map.entry("record T(Thread t) {} @Function static void f(T t) {}", "java.lang.Thread is not a valid column"),
                Map.entry("@Keyed(\"k\") static void f(R r, SharedMap<String, Long> m) {}", "broadcast state m is never written: add a handler with @Broadcast(\"f\")"),
                Map.entry("@Function static void f(R r, SharedMap<String, Long> m) {} @Broadcast(\"f\") static void g(R q, Output<R> out) {}", "cannot take out"),
                Map.entry("@Function static void f(R r, Mail mail) {}", "only a stateful function sends messages"),
                Map.entry("@Stateful(\"a/b\") static void f(R r, EventTimer t) {} ", "timer t has no handler"),
                Map.entry("@Stateful(\"a/b\") static void f(R r, Http h) {}", "@OnAnswer(\"f\") static void h(Response answer)"),
                Map.entry("@Stateful(\"a/b\") static void f(R r) {} @OnMessage(\"f\") static void g(R r) {}", "have two handlers"),
                Map.entry("@Columns static R f(R r) { return r; }", "is not an array with one value per row"),
                Map.entry("@Aggregate static class A { long n; }", "an aggregate requires the methods void add(...)"),
                Map.entry("@Function static R f(R r) { return r; } @Pipeline static void p() {}", "p(Flow flow)"),
                Map.entry("record D(java.math.BigDecimal d) {} @Function static void f(D d) {}", "@Decimal(precision = 10, scale = 2)")).entrySet()) {
            List<String> errors = compile(e.getKey());
            assertFalse(errors.isEmpty(), e.getKey());
            assertTrue(errors.stream().anyMatch(m -> m.contains(e.getValue())), e.getKey() + " is told: " + errors);
        }
    }

    @Test
    void classesOtherThanRecordsCanBeRowsAndState() {
        List<String> errors = compile("static class P { private final String k; private final Long n; P(String k, Long n) { this.k = k; this.n = n; }"
                + " public String getK() { return k; } public Long getN() { return n; } }"
                + " @State static class S { private long n; public long getN() { return n; } public void setN(long n) { this.n = n; } }"
                + " @Keyed(\"k\") static P f(P p, S s) { return p; }");
        assertTrue(errors.isEmpty(), errors.toString());
    }
}
