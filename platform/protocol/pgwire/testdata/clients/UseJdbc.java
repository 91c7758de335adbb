import java.sql.*;
import java.util.*;

/** Reads the metadata and the rows of the table v with the PostgreSQL JDBC driver. */
public class UseJdbc {
    static void expect(String want, ResultSet rows, String column) throws SQLException {
        List<String> got = new ArrayList<>();
        while (rows.next()) got.add(rows.getString(column));
        if (!String.join(" ", got).equals(want)) throw new AssertionError(column + ": got " + got + ", want " + want);
    }

    public static void main(String[] args) throws SQLException {
        String url = "jdbc:postgresql://" + System.getenv("PGHOST") + ":" + System.getenv("PGPORT") + "/default?user=ann&sslmode=disable";
        try (Connection c = DriverManager.getConnection(url)) {
            DatabaseMetaData meta = c.getMetaData();
            expect("default", meta.getCatalogs(), "TABLE_CAT");
            expect("pg_catalog public", meta.getSchemas(), "TABLE_SCHEM");
            expect("totals v accounts samples flink", meta.getTables(null, "public", "%", new String[] {"TABLE", "VIEW", "MATERIALIZED VIEW"}), "TABLE_NAME");
            expect("v", meta.getTables(null, null, "v", null), "TABLE_NAME");
            expect("k g n b d f r ok s day ts at", meta.getColumns(null, "public", "v", "%"), "COLUMN_NAME");
            expect("numeric date", meta.getColumns(null, null, "v", "d%"), "TYPE_NAME");
            expect("", meta.getPrimaryKeys(null, "public", "v"), "COLUMN_NAME");
            expect("", meta.getImportedKeys(null, "public", "v"), "FKCOLUMN_NAME");
            expect("", meta.getExportedKeys(null, "public", "v"), "FKCOLUMN_NAME");
            expect("", meta.getIndexInfo(null, "public", "v", false, true), "INDEX_NAME");
            expect("", meta.getBestRowIdentifier(null, "public", "v", 0, true), "COLUMN_NAME");
            expect("Region id", meta.getPrimaryKeys(null, "public", "accounts"), "COLUMN_NAME");
            expect("id Region", meta.getBestRowIdentifier(null, "public", "accounts", 0, true), "COLUMN_NAME");
            expect("name n name", meta.getIndexInfo(null, "public", "totals", false, true), "COLUMN_NAME");
            expect("A D A", meta.getIndexInfo(null, "public", "totals", false, true), "ASC_OR_DESC");
            expect("", meta.getProcedures(null, "public", "%"), "PROCEDURE_NAME");
            expect("", meta.getFunctions(null, "public", "%"), "FUNCTION_NAME");
            expect("", meta.getUDTs(null, "public", "%", null), "TYPE_NAME");
            if (!meta.getTypeInfo().next() || !meta.getTablePrivileges(null, "public", "v").next()) throw new AssertionError("no types or privileges");
            if (!"public".equals(c.getSchema()) || !c.isValid(0) || meta.getMaxColumnNameLength() != 63) throw new AssertionError("connection properties");

            PreparedStatement query = c.prepareStatement("SELECT k, d FROM v WHERE n = ANY(?) AND day > ? ORDER BY k");
            query.setArray(1, c.createArrayOf("int4", new Integer[] {1, 2}));
            query.setDate(2, java.sql.Date.valueOf("2024-02-28"));
            for (int i = 0; i < 7; i++) expect("1.55 -2.50", query.executeQuery(), "d"); // binary format from the sixth run
            if (!query.getMetaData().getColumnTypeName(2).equals("numeric")) throw new AssertionError("result metadata");
        }
    }
}
