package sqlfile

import (
	"strings"
	"testing"
)

// Unsupported Flink statements are rejected by name, with a hint.
func TestUnsupportedFlinkStatementsAreRejectedWithAHint(t *testing.T) {
	for sql, want := range map[string]string{
		"DROP CATALOG c": "DROP CATALOG is not supported in a query or a pipeline; run the statement with weir sql, in a script without queries",
		"USE shop":       "database shop not found; add CREATE DATABASE shop",
		"CREATE TEMPORARY SYSTEM FUNCTION f AS 'com.example.F'": "CREATE SYSTEM FUNCTION is not supported; use CREATE FUNCTION",
		"ALTER MATERIALIZED TABLE t SUSPEND":                    "ALTER MATERIALIZED TABLE is not supported; use CREATE OR REPLACE",
		"INSERT OVERWRITE t SELECT 1":                           "INSERT OVERWRITE is not supported; empty the destination",
		"UPDATE t SET a = 1":                                    "UPDATE is not supported; records are immutable",
		"DELETE FROM t":                                         "DELETE is not supported; records are immutable",
		"SHOW JOBS":                                             "SHOW JOBS is not supported outside an ad hoc query; run the statement with weir sql",
		"STOP JOB 'x' WITH SAVEPOINT":                           "STOP JOB is not supported; use weir pipeline stop",
		"ADD JAR 'x.jar'":                                       "ADD JAR is not supported; user-defined functions are Wasm modules",
		"EXPLAIN ESTIMATED_COST SELECT 1":                       "EXPLAIN options are not supported; use plain EXPLAIN",
		"SELECT * FROM t PIVOT (SUM(a) FOR b IN (1))":           "PIVOT is not supported; use GROUP BY",
		"SELECT * FROM t TABLESAMPLE BERNOULLI (10)":            "TABLESAMPLE is not supported; use WHERE RAND()",
		"CREATE TABLE t (a INT, PRIMARY KEY (a)) WITH ('connector' = 'topic')": "key constraints cannot be enforced; use PRIMARY KEY (…) NOT ENFORCED",
		"SHOW TABLES FROM other":               "SHOW TABLES supports only the current namespace; select another namespace with weir sql --namespace",
		"SET 'execution.savepoint.path' = 'x'": "option 'execution.savepoint.path' is not supported; remove the setting, and pass --from-savepoint",
		"SELECT * FROM click-events":           "expected a semicolon, found \"-\"; if the hyphen is part of a name",
		"FROBNICATE t":                         "unknown statement FROBNICATE",
	} {
		_, problems := Parse("p", sql, nil)
		if len(problems) == 0 {
			t.Errorf("%s is taken", sql)
			continue
		}
		if got := problems[0].Message + "; " + problems[0].Hint; !strings.HasPrefix(got, want) {
			t.Errorf("%s: %s, want %s", sql, got, want)
		}
	}
}

func TestFlinkTuningOptionsCauseAWarning(t *testing.T) {
	s, problems := Parse("p", `SET 'table.exec.mini-batch.enabled' = 'true';
		CREATE TABLE a (x INT) WITH ('connector' = 'datagen'); CREATE TABLE b (x INT) WITH ('connector' = 'blackhole'); INSERT INTO b SELECT x FROM a`, nil)
	if len(problems) > 0 || len(s.File.Warnings) != 1 || !strings.Contains(s.File.Warnings[0].Message, "has no effect: rows are always processed in batches") {
		t.Errorf("%v, %+v", problems, s)
	}
}

// CREATE TABLE AS has the query's columns and rows, and the columns that the statement adds.
func TestCreateTableAsSelect(t *testing.T) {
	s, problems := Parse("p", `CREATE TABLE a (x INT NOT NULL, name STRING) WITH ('connector' = 'datagen');
		CREATE TABLE b (PRIMARY KEY (x) NOT ENFORCED) WITH ('connector' = 'topic', 'topic' = 'b') AS SELECT x, UPPER(name) AS loud FROM a WHERE x > 3`, nil)
	if len(problems) > 0 || len(s.File.Sinks) != 1 {
		t.Fatalf("%v, %+v", problems, s)
	}
	_, again := Parse("p", `CREATE TABLE a (x INT) WITH ('connector' = 'datagen');
		CREATE TABLE b WITH ('connector' = 'blackhole') AS SELECT x, x + 1 AS y FROM a; INSERT INTO b SELECT x, x, x FROM a`, nil)
	if len(again) != 1 || !strings.Contains(again[0].Message, "the query returns 3 columns, but 2 are required for table b") {
		t.Errorf("a second query with other columns: %v", again)
	}
}

func TestShowTakesAPattern(t *testing.T) {
	s, problems := Parse("p", "SHOW FUNCTIONS LIKE 'array_c%'", nil)
	if len(problems) > 0 || s.Answer == nil || len(s.Answer.Rows) == 0 || len(s.Answer.Rows) > 4 {
		t.Fatalf("%v, %+v", problems, s)
	}
	for _, row := range s.Answer.Rows {
		if !strings.HasPrefix(row[0], "ARRAY_C") {
			t.Errorf("%s is listed", row[0])
		}
	}
}

func TestTheNumberOfRetainedCheckpointsIsClamped(t *testing.T) {
	for value, earlier := range map[string]int{"1": 2, "4": 3, "10": 3} {
		s, problems := Parse("p", `SET 'state.checkpoints.num-retained' = '`+value+`';
			CREATE TABLE a (x INT) WITH ('connector' = 'datagen'); CREATE MATERIALIZED VIEW v AS SELECT x FROM a`, nil)
		if len(problems) > 0 || s.File.Checkpoint.Retain != earlier {
			t.Errorf("%s: %v, %+v", value, problems, s)
		}
	}
}
