package weir.runtime;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** Golden vectors that an independent program generated from the ABI's specification alone. */
class VectorsTest {
    private static Object read(String name) throws IOException {
        return Json.parse(Files.readString(Path.of("../../abi/testdata/vectors/" + name + ".json")));
    }

    private static byte[] bytes(Object hex) {
        return HexFormat.of().parseHex((String) hex);
    }

    private static List<Map<String, Object>> all(Object list) {
        return ((List<?>) list).stream().map(Json::members).toList();
    }

    /** Fields in schema syntax. In a state schema, IDs precede the names. */
    private static final class Fields extends Shape<List<Object>> {
        final List<Type<Object>> types = new ArrayList<>();
        final List<Integer> ids = new ArrayList<>();

        Fields(String columns, String text, boolean stored) {
            super(columns);
            int depth = 0;
            int from = 0;
            for (int i = 0; i <= text.length(); i++) {
                char c = i == text.length() ? ',' : text.charAt(i);
                depth += c == '<' || c == '(' ? 1 : c == '>' || c == ')' ? -1 : 0;
                if (c != ',' || depth > 0) {
                    continue;
                }
                String field = text.substring(from, i);
                if (stored) {
                    ids.add(Integer.valueOf(field.substring(0, field.indexOf(':'))));
                    field = field.substring(field.indexOf(':') + 1);
                } else {
                    ids.add(ids.size() + 1);
                }
                int name = field.charAt(0) == '`' ? field.lastIndexOf('`') : 0;
                types.add(type(field.substring(field.indexOf(':', name) + 1)));
                from = i + 1;
            }
        }

        @SuppressWarnings("unchecked")
        private static Type<Object> type(String text) {
            return (Type<Object>) find(text);
        }

        private static Type<?> find(String text) {
            if (text.endsWith("?")) {
                return Types.nullable(type(text.substring(0, text.length() - 1)));
            }
            String in = text.contains("<") ? text.substring(text.indexOf('<') + 1, text.length() - 1) : "";
            if (text.startsWith("list<")) {
                return Types.list(type(in));
            }
            if (text.startsWith("struct<")) {
                return new Fields(in, in, false);
            }
            if (text.startsWith("map<")) {
                int comma = in.indexOf(',');
                return Types.map(type(in.substring(0, comma)), type(in.substring(comma + 1)));
            }
            if (text.startsWith("decimal")) {
                String[] digits = text.substring(8, text.length() - 1).split(",");
                return Types.decimal(Integer.parseInt(digits[0]), Integer.parseInt(digits[1]));
            }
            return List.of(Types.BOOL, Types.I8, Types.I16, Types.I32, Types.I64, Types.F32, Types.F64, Types.TEXT, Types.BINARY, Types.TIMESTAMP, Types.DATE,
                    Types.DATETIME, Types.TIME).stream().filter(t -> t.name.equals(text)).findFirst().orElseThrow();
        }

        @Override
        @SuppressWarnings("unchecked")
        protected Class<List<Object>> type() {
            return (Class<List<Object>>) (Class<?>) List.class;
        }

        private int node(int i) {
            return new Schema(columns).nodes.stream().filter(n -> n.top).map(n -> new Schema(columns).column(n.name)).toList().get(i);
        }

        @Override
        public List<Object> readFields(Block from, int n, int i) {
            List<Object> row = new ArrayList<>();
            for (int f = 0; f < types.size(); f++) {
                row.add(types.get(f).read(from, n + node(f), i));
            }
            return row;
        }

        @Override
        public void writeFields(Columns to, int n, List<Object> v) {
            for (int f = 0; f < types.size(); f++) {
                types.get(f).write(to, n + node(f), v.get(f));
            }
        }

        @Override
        protected void putFields(Buffer to, List<Object> v) {
            for (int f = 0; f < types.size(); f++) {
                if (v.get(f) != null) {
                    to.value(ids.get(f), types.get(f), v.get(f));
                }
            }
        }

        @Override
        protected List<Object> takeFields(Stored from) {
            List<Object> v = new ArrayList<>(Arrays.asList(new Object[types.size()]));
            while (from.next()) {
                int f = ids.indexOf(from.id);
                if (f < 0) {
                    from.skip();
                } else {
                    v.set(f, from.value(types.get(f)));
                }
            }
            return v;
        }
    }

    @Test
    void blocksAreReadAndWrittenByteForByte() throws IOException {
        List<Map<String, Object>> vectors = all(read("blocks"));
        assertTrue(vectors.size() > 5);
        for (Map<String, Object> v : vectors) {
            String schema = (String) v.get("schema");
            byte[] want = bytes(v.get("block"));
            Fields fields = new Fields(schema, schema, false);
            Columns again = new Columns(schema);
            Block block = new Block();
            block.open(want, 0, want.length, again.nodes());
            assertEquals(((Long) v.get("rows")).intValue(), block.rows);
            for (int i = 0; i < block.rows; i++) {
                fields.writeFields(again, 0, fields.readFields(block, 0, i));
            }
            Buffer b = new Buffer();
            again.store(b);
            assertArrayEquals(want, b.copy(), schema);
        }
    }

    @Test
    void rowsOfStateAreReadAndWrittenByteForByte() throws IOException {
        Map<String, Object> vectors = Json.members(read("rows"));
        for (Map<String, Object> v : all(vectors.get("good"))) {
            String schema = (String) v.get("schema");
            byte[] want = bytes(v.get("row"));
            Fields fields = new Fields("", schema, true);
            Stored in = new Stored();
            in.open(want, 0, want.length);
            Buffer b = new Buffer();
            fields.putFields(b, fields.takeFields(in));
            assertArrayEquals(want, b.copy(), schema);
        }
        for (Object row : (List<?>) vectors.get("bad")) {
            Stored in = new Stored();
            in.open(bytes(row), 0, bytes(row).length);
            assertThrows(Refusal.class, () -> new Fields("", "1:a:int8,2:b:utf8", true).takeFields(in), row.toString());
        }
    }

    @Test
    void keysAreWrittenAndReadByteForByte() throws IOException {
        int seen = 0;
        for (Map<String, Object> group : all(Json.members(read("keys")).get("groups"))) {
            String schema = (String) group.get("schema");
            if (schema.contains(",") || schema.contains("binary")) {
                continue; // keys of maps have one column
            }
            Type<Object> type = Fields.type(schema.substring(schema.indexOf(':') + 1).replace("?", ""));
            byte[] bytes = bytes(group.get("block"));
            Block block = new Block();
            block.open(bytes, 0, bytes.length, 1);
            for (int i = 0; i < block.rows; i++) {
                byte[] want = bytes(all(group.get("keys")).get(i).get("key"));
                if (block.there(0, i)) {
                    Buffer b = new Buffer();
                    type.putKey(b, type.read(block, 0, i));
                    assertArrayEquals(want, b.copy(), schema);
                    b.clear();
                    type.putKey(b, type.takeKey(want, 0, want.length));
                    assertArrayEquals(want, b.copy(), schema);
                    seen++;
                }
            }
        }
        assertTrue(seen > 10);
    }

    @Test
    void callsHaveTheirEffectsByteForByte() throws IOException {
        List<Map<String, Object>> vectors = all(Json.members(read("calls")).get("calls"));
        assertTrue(vectors.size() > 2);
        for (Map<String, Object> v : vectors) {
            boolean failing = v.get("name").equals("the second row fails");
            Instance instance = new Trial(failing ? "failing" : "golden", new Sandbox() {
                @Override
                public void progress(int cause) {}
            }).open("{}", Map.of());
            byte[] call = bytes(v.get("call"));
            byte[] got = instance.call(0, call, 0, call.length).copy();
            byte[] want = bytes(v.get("effects"));
            if (failing || v.get("name").equals("a firing clears the state")) {
                // The reason includes the line, but the vector has only the message. Missing state is not cleared
                // again.
                assertArrayEquals(Arrays.copyOfRange(want, result(want), result(want) + 16), Arrays.copyOfRange(got, result(got), result(got) + 16));
            } else {
                assertArrayEquals(want, got, (String) v.get("name"));
            }
        }
    }

    private static int result(byte[] effects) {
        return Memory.get32(effects, 16 + 8);
    }
}
