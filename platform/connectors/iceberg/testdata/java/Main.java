import java.io.BufferedReader;
import java.io.File;
import java.io.InputStreamReader;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.stream.Collectors;
import org.apache.iceberg.BaseTable;
import org.apache.iceberg.FileFormat;
import org.apache.iceberg.Files;
import org.apache.iceberg.Schema;
import org.apache.iceberg.StaticTableOperations;
import org.apache.iceberg.Table;
import org.apache.iceberg.catalog.TableIdentifier;
import org.apache.iceberg.data.GenericFileWriterFactory;
import org.apache.iceberg.data.GenericRecord;
import org.apache.iceberg.data.IcebergGenerics;
import org.apache.iceberg.data.Record;
import org.apache.iceberg.data.parquet.GenericParquetReaders;
import org.apache.iceberg.deletes.BaseDVFileWriter;
import org.apache.iceberg.encryption.EncryptedFiles;
import org.apache.iceberg.expressions.Literal;
import org.apache.iceberg.io.FileIO;
import org.apache.iceberg.io.InputFile;
import org.apache.iceberg.io.OutputFile;
import org.apache.iceberg.io.OutputFileFactory;
import org.apache.iceberg.parquet.Parquet;
import org.apache.iceberg.rest.RESTCatalog;
import org.apache.iceberg.types.Types;
import org.apache.iceberg.util.JsonUtil;

/** Reads and changes tables with Iceberg's Java library. It has the protocol of others.py: one JSON command per line. */
public class Main {
    public static class LocalIO implements FileIO {
        public InputFile newInputFile(String path) { return Files.localInput(path); }
        public OutputFile newOutputFile(String path) { return Files.localOutput(local(path)); }
        public void deleteFile(String path) { local(path).delete(); }
        private static File local(String path) { return new File(path.replaceFirst("^file:", "")); }
    }

    public static void main(String[] args) throws Exception {
        var in = new BufferedReader(new InputStreamReader(System.in));
        for (String line; (line = in.readLine()) != null; ) {
            Map<String, Object> answer;
            try {
                answer = Map.of("lines", run(JsonUtil.mapper().readValue(line, Map.class)));
            } catch (Exception e) {
                answer = Map.of("error", e.toString());
            }
            System.out.println(JsonUtil.mapper().writeValueAsString(answer));
        }
    }

    static List<String> run(Map<?, ?> command) throws Exception {
        if (command.get("metadata") instanceof String file) {
            return rows(new BaseTable(new StaticTableOperations(file, new LocalIO()), "table"));
        }
        try (var catalog = new RESTCatalog()) {
            catalog.initialize("lake", Map.of("uri", (String) ((Map<?, ?>) command.get("catalog")).get("uri"), "io-impl", LocalIO.class.getName()));
            var name = TableIdentifier.parse((String) command.get("table"));
            if (command.get("do").equals("create")) {
                create(catalog, name, (String) command.get("version"));
                return List.of();
            }
            Table table = catalog.loadTable(name);
            switch ((String) command.get("do")) {
                case "rows" -> { return rows(table); }
                case "append" -> append(table, table.schema(), null, (List<?>) command.get("rows"));
                case "append without partition column" -> {
                    table.updateSpec().addField("city").commit();
                    var partition = GenericRecord.create(table.spec().partitionType()).copy("city", "a");
                    append(table, table.schema().select("id"), partition, (List<?>) command.get("rows"));
                }
                case "upgrade" -> table.updateProperties().set("format-version", (String) command.get("version")).commit();
                case "deletion vectors" -> deleteWithVectors(table, (List<?>) command.get("ids"));
                case "add version 3 columns" -> table.updateSchema().addColumn("currency", Types.StringType.get(), Literal.of("EUR"))
                    .addColumn("at", Types.TimestampNanoType.withoutZone()).addColumn("v", Types.VariantType.get()).commit();
                case "equality delete" -> deleteByID(table, ((Number) command.get("id")).longValue());
                case "rename column" -> table.updateSchema().renameColumn((String) command.get("from"), (String) command.get("to")).commit();
                case "tag" -> table.manageSnapshots().createTag("kept", table.currentSnapshot().snapshotId()).commit();
                default -> throw new IllegalArgumentException("unknown command");
            }
        }
        return List.of();
    }

    /** Returns the rows as compact JSON, sorted. */
    static List<String> rows(Table table) throws Exception {
        var lines = new ArrayList<String>();
        try (var records = IcebergGenerics.read(table).build()) {
            for (Record r : records) {
                lines.add(table.schema().columns().stream().map(c -> {
                    Object v = r.getField(c.name());
                    return "\"" + c.name() + "\":" + (v instanceof String ? "\"" + v + "\"" : v);
                }).collect(Collectors.joining(",", "{", "}")));
            }
        }
        lines.sort(null);
        return lines;
    }

    /** Creates a table of cities whose manifests are merged at each append. */
    static void create(RESTCatalog catalog, TableIdentifier name, String version) {
        if (!catalog.namespaceExists(name.namespace())) {
            catalog.createNamespace(name.namespace());
        }
        var schema = new Schema(Types.NestedField.required(1, "id", Types.LongType.get()), Types.NestedField.optional(2, "city", Types.StringType.get()));
        catalog.buildTable(name, schema).withProperty("format-version", version).withProperty("commit.manifest.min-count-to-merge", "2").create();
    }

    static void append(Table table, Schema columns, Record partition, List<?> rows) throws Exception {
        var file = table.io().newOutputFile(table.location() + "/data/" + UUID.randomUUID() + ".parquet");
        var factory = new GenericFileWriterFactory.Builder(table).dataSchema(columns).build();
        var writer = factory.newDataWriter(EncryptedFiles.plainAsEncryptedOutput(file), table.spec(), partition);
        try (writer) {
            for (Object row : rows) {
                var record = GenericRecord.create(columns);
                ((Map<?, ?>) row).forEach((column, value) -> record.setField((String) column, value instanceof Number n ? (Object) n.longValue() : value));
                writer.write(record);
            }
        }
        table.newAppend().appendFile(writer.toDataFile()).commit();
    }

    /** Writes one Puffin file with a deletion vector for each data file that has one of the IDs. */
    static void deleteWithVectors(Table table, List<?> ids) throws Exception {
        var writer = new BaseDVFileWriter(OutputFileFactory.builderFor(table, 1, 1).format(FileFormat.PUFFIN).build(), path -> null);
        var key = table.schema().select("id");
        try (writer; var tasks = table.newScan().planFiles()) {
            for (var task : tasks) {
                String path = task.file().location();
                long position = 0;
                try (var records = Parquet.read(table.io().newInputFile(path)).project(key).createReaderFunc(file -> GenericParquetReaders.buildReader(key, file)).<Record>build()) {
                    for (Record r : records) {
                        if (ids.contains(((Long) r.getField("id")).intValue())) {
                            writer.delete(path, position, table.spec(), null);
                        }
                        position++;
                    }
                }
            }
        }
        var delta = table.newRowDelta().validateFromSnapshot(table.currentSnapshot().snapshotId());
        writer.result().deleteFiles().forEach(delta::addDeletes);
        delta.commit();
    }

    static void deleteByID(Table table, long id) throws Exception {
        var key = table.schema().select("id");
        var factory = new GenericFileWriterFactory.Builder(table).equalityFieldIds(new int[] {key.findField("id").fieldId()}).equalityDeleteRowSchema(key).build();
        var file = table.io().newOutputFile(table.location() + "/data/" + UUID.randomUUID() + ".parquet");
        var partition = table.spec().isUnpartitioned() ? null : table.newScan().planFiles().iterator().next().file().partition();
        var writer = factory.newEqualityDeleteWriter(EncryptedFiles.plainAsEncryptedOutput(file), table.spec(), partition);
        try (writer) {
            writer.write(GenericRecord.create(key).copy("id", id));
        }
        table.newRowDelta().addDeletes(writer.toDeleteFile()).commit();
    }
}
