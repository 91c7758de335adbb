package sqlfile

import (
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/base/nearest"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
)

// elsewhere says for statements of Flink's that are not there how to do what they do. The
// longest beginning that fits counts.
var elsewhere = []struct{ words, hint string }{
	{"CREATE CATALOG", "a server has a single catalog; remove the statement"},
	{"DROP CATALOG", "a server has a single catalog"},
	{"DESCRIBE CATALOG", "SHOW TABLES lists the contents of the catalog"},
	{"CREATE DATABASE", "namespaces take the place of databases: weir namespace create NAME, then weir sql --namespace NAME"},
	{"DROP DATABASE", "namespaces take the place of databases: weir namespace delete NAME"},
	{"ALTER DATABASE", "namespaces take the place of databases; set their limits with weir namespace limit NAME"},
	{"CREATE MATERIALIZED TABLE", "use CREATE MATERIALIZED VIEW name AS SELECT …"},
	{"ALTER MATERIALIZED TABLE", "edit the query of the view, and apply its pipeline again"},
	{"DROP MATERIALIZED", "weir pipeline delete NAME drops the views of a pipeline"},
	{"CREATE MODEL", "call the model from a user-defined function: CREATE FUNCTION"},
	{"CREATE SYSTEM FUNCTION", "use CREATE FUNCTION name LANGUAGE WASM AS 'module.wasm#function'"},
	{"ALTER FUNCTION", "use CREATE FUNCTION with the new definition"},
	{"INSERT OVERWRITE", "empty the destination and use INSERT INTO, or rebuild a topic with weir pipeline apply FILE --backfill"},
	{"UPDATE", "records are immutable; INSERT INTO a table with a PRIMARY KEY replaces the row of that key"},
	{"DELETE", "records are immutable; a query that writes to a table with a PRIMARY KEY deletes the rows that leave its result"},
	{"TRUNCATE", "run weir topic delete NAME, then weir topic create NAME"},
	{"ANALYZE", "remove the statement; tables are joined in the order in which they are written"},
	{"RESET", "remove the SET statement, or SET another value"},
	{"LOAD MODULE", "all built-in functions are always available; see SHOW FUNCTIONS"},
	{"UNLOAD MODULE", "all built-in functions are always available; see SHOW FUNCTIONS"},
	{"USE MODULES", "all built-in functions are always available; see SHOW FUNCTIONS"},
	{"SHOW MODULES", "SHOW FUNCTIONS lists the built-in functions, and weir module list shows your modules"},
	{"SHOW FULL MODULES", "SHOW FUNCTIONS lists the built-in functions, and weir module list shows your modules"},
	{"ADD JAR", "user-defined functions are Wasm modules: weir module push FILE.wasm, then CREATE FUNCTION"},
	{"REMOVE JAR", "use weir module delete NAME"},
	{"SHOW JARS", "use weir module list"},
	{"SHOW JOBS", "use weir pipeline list"},
	{"DESCRIBE JOB", "use weir pipeline status NAME"},
	{"STOP JOB", "use weir pipeline stop NAME; weir savepoint create NAME saves its state"},
	{"SHOW PARTITIONS", "use SELECT DISTINCT on the PARTITIONED BY columns"},
	{"SHOW PROCEDURES", "Weir has no stored procedures"},
	{"CALL", "Weir has no stored procedures; call functions with SELECT"},
	{"COMPILE", "the plan is stored with the pipeline: weir pipeline apply FILE.sql"},
	{"EXECUTE PLAN", "the plan is stored with the pipeline: weir pipeline apply FILE.sql"},
	{"USE", "namespaces take the place of databases: weir sql --namespace NAME"},
	{"HELP", `run weir sql --help, or enter \? at the prompt`},
	{"QUIT", `enter \q at the weir sql prompt`},
	{"EXIT", `enter \q at the weir sql prompt`},
	{"CLEAR", "press Ctrl-L at the weir sql prompt"},
}

// statements are the words that statements begin with.
var statements = []string{"SELECT", "INSERT", "CREATE", "SET", "WITH", "VALUES", "EXPLAIN", "DROP", "ALTER", "SHOW", "DESCRIBE"}

func unknownStatement(s *syntax.Other) *syntax.Error {
	hint, longest := "", 0
	for _, e := range elsewhere {
		if (s.Words + " ")[:min(len(s.Words)+1, len(e.words)+1)] == e.words+" " && len(e.words) > longest {
			hint, longest = e.hint, len(e.words)
		}
	}
	word, _, _ := strings.Cut(s.Words, " ")
	switch {
	case hint != "":
		return refuse(s, hint, "%s is not supported", s.Words[:longest])
	case slices.Contains(statements, word):
		return refuse(s, "", "%s is not supported", s.Words)
	}
	return refuse(s, nearest.Suggest(word, statements), "unknown statement %s", word)
}

// idle are options of Flink's, by how they begin, that change how fast it is and no result,
// and what Weir does instead.
var idle = []struct{ prefix, instead string }{
	{"table.exec.mini-batch.", "rows are always processed in batches"},
	{"table.exec.async-lookup.", "lookups always run concurrently"},
	{"table.optimizer.", "tables are joined in the order in which they are written"},
	{"table.exec.resource.", "use parallelism.default instead"},
	{"sql-client.", "use weir sql -o table, json or csv instead"},
	{"pipeline.object-reuse", "rows are never copied between operators"},
	{"pipeline.operator-chaining", "operators are always chained where possible"},
	{"taskmanager.", "workers are configured with the flags of weir server"},
	{"jobmanager.", "controllers are configured with the flags of weir server"},
	{"state.checkpoints.", "the server stores checkpoints in --data-dir or --store"},
	{"state.savepoints.", "the server stores savepoints; use weir savepoint create NAME"},
	{"state.backend.incremental", "checkpoints are always incremental"},
	{"state.backend.rocksdb.", "use weir server --state-memory to tune state on disk"},
	{"restart-strategy", "pipelines restart automatically"},
	{"execution.attached", "weir pipeline apply always returns immediately"},
	{"execution.checkpointing.mode", "checkpoints are always exactly-once"},
	{"execution.checkpointing.max-concurrent-checkpoints", "one checkpoint runs at a time"},
	{"execution.checkpointing.tolerable-failed-checkpoints", "a failed checkpoint restarts the job"},
	{"execution.checkpointing.externalized-checkpoint-retention", "checkpoints are retained until the pipeline is deleted"},
	{"execution.checkpointing.dir", "the server stores checkpoints in --data-dir or --store"},
	{"execution.checkpointing.incremental", "checkpoints are always incremental"},
	{"table.exec.sink.upsert-materialize", "upserts are materialized whenever the sink's key requires it"},
	{"table.dynamic-table-options.enabled", "OPTIONS hints are always enabled"},
	{"table.dml-sync", "weir run always waits for the job, and weir pipeline apply never does"},
	{"execution.checkpointing.unaligned", "checkpoints are always aligned"},
}

// idles says what is done in place of an option that has no effect; empty: it is no such option.
func idles(name string) string {
	for _, o := range idle {
		if strings.HasPrefix(name, o.prefix) {
			return o.instead
		}
	}
	return ""
}
