package sqlfile

import (
	"cmp"
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/base/nearest"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
)

// elsewhere contains the alternatives to unsupported Flink statements. The longest matching prefix applies.
var elsewhere = []struct{ words, hint string }{
	{"DESCRIBE CATALOG", "SHOW TABLES lists the contents of the catalog"},
	{"ALTER DATABASE", "databases have no options; remove the statement"},
	{"ALTER MATERIALIZED TABLE", "use CREATE OR REPLACE MATERIALIZED TABLE, or weir pipeline stop and resume; to refresh it, read it with weir sql --after now"},
	{"SHOW MATERIALIZED", "use SHOW MATERIALIZED VIEWS"},
	{"ALTER MODEL", "use CREATE OR REPLACE MODEL"},
	{"CREATE SYSTEM FUNCTION", "use CREATE FUNCTION name LANGUAGE WASM AS 'module.wasm#function'"},
	{"ALTER FUNCTION", "use CREATE FUNCTION with the new definition"},
	{"INSERT OVERWRITE", "empty the destination and use INSERT INTO, or rebuild a topic with weir pipeline apply FILE --backfill"},
	{"UPDATE", "records are immutable; INSERT INTO a table with a PRIMARY KEY replaces the row of that key"},
	{"DELETE", "records are immutable; a query that writes to a table with a PRIMARY KEY deletes rows when they are removed from its result"},
	{"TRUNCATE", "run weir topic delete NAME, then weir topic create NAME"},
	{"ANALYZE", "remove the statement; the planner does not use collected statistics"},
	{"RESET", "remove the SET statement, or SET another value"},
	{"LOAD MODULE", "all built-in functions are always available; see SHOW FUNCTIONS"},
	{"UNLOAD MODULE", "all built-in functions are always available; see SHOW FUNCTIONS"},
	{"USE MODULES", "all built-in functions are always available; see SHOW FUNCTIONS"},
	{"SHOW MODULES", "SHOW FUNCTIONS lists the built-in functions, and weir module list shows your modules"},
	{"SHOW FULL MODULES", "SHOW FUNCTIONS lists the built-in functions, and weir module list shows your modules"},
	{"ADD JAR", "user-defined functions are Wasm modules: weir module push FILE.wasm, then CREATE FUNCTION"},
	{"REMOVE JAR", "use weir module delete NAME"},
	{"SHOW JARS", "use weir module list"},
	{"DESCRIBE JOB", "use weir pipeline status NAME"},
	{"STOP JOB", "use weir pipeline stop NAME; weir savepoint create NAME saves its state"},
	{"SHOW PARTITIONS", "use SELECT DISTINCT on the PARTITIONED BY columns"},
	{"SHOW PROCEDURES", "Weir has no stored procedures"},
	{"CALL", "Weir has no stored procedures; call functions with SELECT"},
	{"COMPILE", "the plan is stored with the pipeline: weir pipeline apply FILE.sql"},
	{"EXECUTE PLAN", "the plan is stored with the pipeline: weir pipeline apply FILE.sql"},
	{"USE CATALOG", "qualify the table names instead: catalog.schema.table"},
	{"HELP", `run weir sql --help, or enter \? at the prompt`},
	{"QUIT", `enter \q at the weir sql prompt`},
	{"EXIT", `enter \q at the weir sql prompt`},
	{"CLEAR", "press Ctrl-L at the weir sql prompt"},
}

// statements are the first words of statements.
var statements = []string{"SELECT", "INSERT", "CREATE", "SET", "WITH", "VALUES", "EXPLAIN", "DROP", "ALTER", "SHOW", "DESCRIBE", "USE"}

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

// UnknownHint implements query.Catalog. A pipeline must declare the topics that it writes,
// so its hint says how to get the declaration.
func (r *reader) UnknownHint(name string, names []string) string {
	if _, adHoc := r.topics.(StateCatalog); adHoc {
		return cmp.Or(nearest.Suggest(name, names), "define the table with CREATE TABLE")
	}
	declare := "define the table with CREATE TABLE (for a topic, SHOW CREATE TABLE in weir sql prints the statement)"
	switch hint := nearest.Suggest(name, names); {
	case hint == "":
		return declare
	case nearest.IsCorrection(hint):
		return hint
	default:
		return declare + "; " + hint
	}
}
