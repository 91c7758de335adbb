import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.shaded.jackson2.com.fasterxml.jackson.databind.ObjectMapper;
import org.apache.flink.table.api.EnvironmentSettings;
import org.apache.flink.table.api.TableEnvironment;
import org.apache.flink.types.Row;
import org.apache.flink.util.CloseableIterator;

/** Runs each line of the standard input as a SQL statement, and prints its rows or its error as a line of JSON. */
public final class Main {
    public static void main(String[] args) throws Exception {
        Configuration configuration = Configuration.fromMap(Map.of(
                "parallelism.default", "1", "restart-strategy.type", "disable", "table.local-time-zone", "UTC",
                "rest.bind-address", "127.0.0.1", "jobmanager.bind-host", "127.0.0.1", "taskmanager.bind-host", "127.0.0.1",
                "taskmanager.host", "127.0.0.1"));
        TableEnvironment environment = TableEnvironment.create(EnvironmentSettings.newInstance().withConfiguration(configuration).build());
        BufferedReader statements = new BufferedReader(new InputStreamReader(System.in));
        ObjectMapper json = new ObjectMapper();
        for (String statement; (statement = statements.readLine()) != null; ) {
            System.out.println(json.writeValueAsString(run(environment, statement)));
        }
    }

    private static Map<String, Object> run(TableEnvironment environment, String statement) {
        List<List<Object>> rows = new ArrayList<>();
        try (CloseableIterator<Row> result = environment.executeSql(statement).collect()) {
            result.forEachRemaining(row -> {
                List<Object> fields = new ArrayList<>();
                for (int i = 0; i < row.getArity(); i++) {
                    fields.add(row.getField(i));
                }
                rows.add(fields);
            });
            return Map.of("Rows", rows);
        } catch (Exception | AssertionError thrown) {
            Throwable cause = thrown;
            while (cause.getCause() != null) {
                cause = cause.getCause();
            }
            return Map.of("Error", cause.toString());
        }
    }
}
