package optionedits

import (
	"fmt"
	"slices"
	"strings"
)

// A generated pipeline reads tables with the same columns, and each of its queries returns the columns k, n and v. The
// column k is unique, and in an append-only result, n is the number of input rows that a row accounts for.

// sourceKind is a kind of input. In its options, $NAME is the name of the data.
type sourceKind struct {
	options                 string
	keyed, files, isBounded bool
}

const postgresLogin = "'url' = 'postgres://$HOST:$PORT/shop', 'username' = 'admin', 'password' = '${secret:db}'"

var sourceKinds = map[string]sourceKind{
	"topic":   {options: "'connector' = 'topic', 'topic' = '$NAME', 'format' = 'json'"},
	"upserts": {options: "'connector' = 'topic', 'topic' = '$NAME', 'format' = 'json'", keyed: true},
	"cdc":     {options: "'connector' = 'postgres-cdc', 'table' = '$NAME', " + postgresLogin, keyed: true},
	"watched": {options: "'connector' = 'file', 'path' = '$DIR/$NAME/', 'format' = 'json', 'watch' = '100 ms', 'min_file_age' = '0 s'", files: true},
	"ordered": {options: "'connector' = 'file', 'path' = '$DIR/$NAME/', 'format' = 'json', 'watch' = '100 ms', 'min_file_age' = '0 s', 'ordered_names' = 'true'", files: true},
	"files":   {options: "'connector' = 'file', 'path' = '$DIR/$NAME/', 'format' = 'json'", files: true, isBounded: true},
}

// sinkKind is a kind of result. Both of its options name the same destination.
type sinkKind struct {
	options        [2]string
	keyed, appends bool
	topic          bool
	shared         bool  // several sinks can write to it
	extras         []int // the extraColumns that it supports
}

func both(options string) [2]string { return [2]string{options, options} }

var (
	sqliteSink   = [2]string{"'connector' = 'sqlite', 'path' = '$DIR/$NAME.db', 'table' = 'o'", "'connector' = 'sqlite', 'path' = '$DIR/./$NAME.db', 'table' = 'O'"}
	postgresSink = [2]string{"'connector' = 'postgres', 'create_table' = 'true', 'table' = '$NAME', " + postgresLogin, "'connector' = 'postgres', 'create_table' = 'true', 'table' = 'public.$NAME', " + postgresLogin}
	icebergSink  = [2]string{"'connector' = 'iceberg', 'add_columns' = 'true', 'commit_interval' = '0s', 'path' = '$DIR/$NAME'", "'connector' = 'iceberg', 'add_columns' = 'true', 'commit_interval' = '0s', 'path' = '$DIR/$NAME/'"}
)

var sinkKinds = map[string]sinkKind{
	"view":            {extras: allExtras},
	"keyed topic":     {options: both("'connector' = 'topic', 'topic' = '$NAME'"), keyed: true, topic: true, shared: true, extras: allExtras},
	"changelog topic": {options: both("'connector' = 'topic', 'topic' = '$NAME', 'format' = 'changelog-json'"), topic: true, extras: allExtras},
	"topic":           {options: both("'connector' = 'topic', 'topic' = '$NAME'"), appends: true, topic: true, extras: allExtras},
	"changelog files": {options: both("'connector' = 'file', 'path' = '$DIR/$NAME/', 'format' = 'changelog-json', 'roll_interval' = '10 ms'"), extras: allExtras},
	"keyed sqlite":    {options: sqliteSink, keyed: true, shared: true, extras: []int{0}},
	"sqlite":          {options: sqliteSink, appends: true, extras: []int{0}},
	"keyed postgres":  {options: postgresSink, keyed: true, shared: true, extras: []int{0, 1}},
	"keyed iceberg":   {options: icebergSink, keyed: true, extras: []int{0, narrowRow, narrowRow, wideRow}},
}

// extraColumns are the forms of a further column e, which repeats v.
var extraColumns = []struct{ sqlType, value, read string }{
	{read: "v"},
	{"BIGINT", "v", "e"},
	{"STRING NOT NULL", "COALESCE(CAST(v AS STRING), '')", "CAST(e AS BIGINT)"},
	{"ROW<a BIGINT> NOT NULL", "CAST(ROW(v) AS ROW<a BIGINT>)", "e.a"},
	{"ROW<a BIGINT, b BIGINT>", "CAST(ROW(n, v) AS ROW<a BIGINT, b BIGINT>)", "e.b"},
	{"ROW<a BIGINT, b BIGINT> NOT NULL", "CAST(ROW(n, v) AS ROW<a BIGINT, b BIGINT>)", "e.b"},
}

const narrowRow, wideRow = 3, 5 // in extraColumns

var allExtras = []int{0, 1, 2, 3, 4, 5}

// shape is a query of the inputs $A and $B.
type shape struct {
	sql, reference string // in SQLite's dialect, if that differs
	updates        bool   // even if the inputs are append-only
	insertsOnly    bool   // it requires append-only inputs
	timed          bool   // it requires watermarks
}

const (
	copyRows = "SELECT id AS k, 1 AS n, $V AS v FROM $A"
	joinRows = "SELECT l.k, l.n, l.v + COALESCE(r.v, 0) AS v FROM (" + copyRows + ") AS l $JOIN $B AS r ON l.k / 3 = r.id / 3"
	ranked   = " FROM (SELECT $KEY AS g, id, $V AS v, ROW_NUMBER() OVER (PARTITION BY $KEY ORDER BY id DESC) AS r FROM $A) AS t WHERE r "
	interval = "INTERVAL '$SIZE' SECOND(3)"
	overRows = "SELECT id AS k, 1 AS n, SUM($V) OVER (PARTITION BY $KEY ORDER BY ts RANGE BETWEEN %s PRECEDING AND CURRENT ROW) AS v FROM $A"
	// keyModulus is applied to k before results are compared. Some queries add multiples that differ in each run.
	keyModulus = 1000
)

func windowed(function, key string) string {
	return "SELECT " + key + " AS k, COUNT(*) AS n, SUM($V) AS v FROM TABLE(" + function + ") GROUP BY window_start, window_end"
}

var shapes = map[string]shape{
	"copy":      {sql: copyRows},
	"union":     {sql: copyRows + " UNION ALL SELECT id AS k, 1 AS n, $V AS v FROM $B"},
	"join":      {sql: strings.Replace(joinRows, "$JOIN", "JOIN", 1)},
	"left join": {sql: strings.Replace(joinRows, "$JOIN", "LEFT JOIN", 1), updates: true},
	"group":     {sql: "SELECT $KEY AS k, COUNT(*) AS n, SUM($V) AS v FROM $A GROUP BY $KEY", updates: true},
	"latest":    {sql: "SELECT g AS k, id AS n, v" + ranked + "= 1", updates: true},
	"top":       {sql: "SELECT id AS k, r AS n, v" + ranked + "<= 2", updates: true},
	"recent":    {sql: copyRows + " WHERE ts > LOCALTIMESTAMP - INTERVAL '18000' DAY(5)", reference: copyRows, updates: true},
	"random":    {sql: "SELECT id + 1000 * RAND_INTEGER(1000) AS k, 1 AS n, $V AS v FROM $A", reference: copyRows, insertsOnly: true},
	"lookup": {
		sql:       "SELECT l.id + 1000 * g.turn AS k, 1 AS n, $V AS v FROM $A AS l JOIN rounds FOR SYSTEM_TIME AS OF l.now AS g ON g.side = SIGN(l.id)",
		reference: copyRows, insertsOnly: true,
	},
	"model":        {sql: "SELECT id AS k, CAST(one AS INT) AS n, $V AS v FROM ML_PREDICT(TABLE $A, MODEL slow, DESCRIPTOR(s))", reference: copyRows, insertsOnly: true},
	"awaited":      {sql: "SELECT id AS k, 1 AS n, awaited($V) AS v FROM $A", reference: copyRows},
	"awaited rows": {sql: "SELECT id AS k, 1 AS n, $V AS v FROM awaited_rows(TABLE $A)", reference: copyRows, insertsOnly: true},
	"clock":        {sql: windowed("TUMBLE(TABLE $A, DESCRIPTOR(now), INTERVAL '1' SECOND)", "MIN(id)"), reference: copyRows, insertsOnly: true},
	"tumble": {
		sql:       windowed("TUMBLE(TABLE $A, DESCRIPTOR(ts), "+interval+")", "HOUR(window_start) * 60 + MINUTE(window_start)"),
		reference: "SELECT ts / $SIZE * $SIZE / 60 AS k, COUNT(*) AS n, SUM($V) AS v FROM $A GROUP BY 1", timed: true,
	},
	"session": {
		sql:       windowed("SESSION(TABLE $A, DESCRIPTOR(ts), "+interval+")", "MIN(id)"),
		reference: "SELECT MIN(id) AS k, COUNT(*) AS n, SUM($V) AS v FROM $A GROUP BY ts / 3600", timed: true,
	},
	"unmatched": {
		sql:       copyRows + " AS l WHERE NOT EXISTS (SELECT 1 FROM $B AS r WHERE r.id = -l.id AND r.ts BETWEEN l.ts AND l.ts + " + interval + ")",
		reference: copyRows, timed: true,
	},
	"over": {sql: fmt.Sprintf(overRows, interval), reference: fmt.Sprintf(overRows, "$SIZE"), timed: true},
}

// functions are declared in the scripts that call them.
var functions = []string{
	"awaited(n BIGINT) RETURNS BIGINT LANGUAGE WASM AS 'functions#awaited'",
	"awaited_rows RETURNS TABLE (id BIGINT, v BIGINT, x BIGINT) LANGUAGE WASM AS 'functions#awaited_rows'",
}

// The parts of a query. The last filter fails for some rows, for which it is NULL in SQLite.
var (
	filters = []string{"TRUE", "MOD(id, 5) <> 1", "v <> 4 AND k <> 1", "12 / (v - 3) < 100"}
	values  = []string{"CAST(v AS BIGINT)", "CAST(v AS BIGINT) * 2", "CAST(v AS BIGINT) + x"}
	keys    = []string{"k", "MOD(id, 4)"}
	sizes   = []string{"120", "300"}
)

// table is the declaration of a source.
type table struct {
	kind               string
	renamed, reordered bool
	wide               bool // v is a BIGINT. Otherwise, large values are dead letters
	longDelay          bool
	inferred           bool // the columns of a CDC table are not declared. It is then wide
	pattern            bool // the path of its files ends with a wildcard
}

// output is a query and its destination. Its integers are indexes.
type output struct {
	shape, sink              string
	a, b                     int
	filter, value, key, size int
	destination              int
	spelling, extra          int
	longKey, reordered       bool
	split                    int  // if it is not 0, two sinks write the rows, divided by k modulo this number
	unspecified              bool // it is append-only, and has received the rows of several queries or of a part of the input
}

func (o output) sources() []int {
	if strings.Contains(shapes[o.shape].sql, "$B") {
		return []int{o.a, o.b}
	}
	return []int{o.a}
}

// pipeline is a revision of a generated pipeline.
type pipeline struct {
	tables      [3]table
	outputs     []output
	removed     []output
	parallelism int
	ttl         bool
}

func (p *pipeline) reads(source int, by func(output) bool) bool {
	return slices.ContainsFunc(p.outputs, func(o output) bool { return slices.Contains(o.sources(), source) && by(o) })
}

func anyOutput(output) bool { return true }
func isView(o output) bool  { return o.sink == "view" }
func isTimed(o output) bool { return shapes[o.shape].timed }

// isValid reports whether all queries suit their sources and sinks.
func (p *pipeline) isValid() bool {
	return len(p.outputs) > 0 && !slices.ContainsFunc(p.outputs, func(o output) bool {
		query, sink := shapes[o.shape], sinkKinds[o.sink]
		for _, i := range o.sources() {
			source := sourceKinds[p.tables[i].kind]
			if source.keyed && (query.insertsOnly || query.timed || sink.appends) ||
				source.isBounded && o.shape == "clock" || query.timed && source.isBounded != sourceKinds[p.tables[o.a].kind].isBounded {
				return true
			}
		}
		return query.updates && sink.appends || o.shape == "union" && o.a == o.b || o.shape == "random" && o.sink == "view" ||
			o.shape == "clock" && (!sink.appends || p.reads(o.a, isTimed)) || !slices.Contains(sink.extras, o.extra) || o.split > 0 && !sink.shared
	})
}

func (o output) query(template, a, b string) string {
	return strings.NewReplacer("$A", a, "$B", b, "$V", values[o.value], "$KEY", keys[o.key], "$SIZE", sizes[o.size]).Replace(template)
}

func (o output) name() string { return fmt.Sprint("$CASE_out", o.destination) }

// definition returns the columns and the options of a sink.
func (o output) definition() string {
	body, sink := "k INT, n BIGINT, v BIGINT", sinkKinds[o.sink]
	if o.extra > 0 {
		body += ", e " + extraColumns[o.extra].sqlType
	}
	if sink.keyed {
		body += ", PRIMARY KEY (" + map[bool]string{false: "k", true: "k, n"}[o.longKey] + ") NOT ENFORCED"
	}
	return "(" + body + ") WITH (" + strings.ReplaceAll(sink.options[o.spelling], "$NAME", o.name()) + ")"
}

func sourceName(source int) string { return fmt.Sprint("$CASE_in", source) }

func (p *pipeline) tableName(source int) string {
	return fmt.Sprint(map[bool]string{false: "t", true: "renamed"}[p.tables[source].renamed], source)
}

func (p *pipeline) declare(source int) string {
	t := p.tables[source]
	columns := []string{"id INT", "k INT", "v " + map[bool]string{false: "INT", true: "BIGINT"}[t.wide], "x INT", "s STRING", "ts TIMESTAMP(3)"}
	if t.reordered {
		slices.Reverse(columns)
	}
	if sourceKinds[t.kind].keyed {
		columns = append(columns, "PRIMARY KEY (id) NOT ENFORCED")
	} else {
		columns = append(columns, "now AS PROCTIME()")
	}
	if p.reads(source, isTimed) {
		columns = append(columns, "WATERMARK FOR ts AS ts - INTERVAL '"+map[bool]string{false: "1", true: "2"}[t.longDelay]+"' MINUTE")
	}
	options := strings.ReplaceAll(sourceKinds[t.kind].options, "$NAME", sourceName(source))
	if t.pattern {
		options = strings.Replace(options, "/'", "/*'", 1)
	}
	if t.inferred {
		return fmt.Sprintf("CREATE TABLE %s WITH (%s);\n", p.tableName(source), options)
	}
	return fmt.Sprintf("CREATE TABLE %s (%s) WITH (%s);\n", p.tableName(source), strings.Join(columns, ", "), options)
}

func (p *pipeline) script() string {
	var statements strings.Builder
	add := func(format string, args ...any) { fmt.Fprintf(&statements, format+";\n", args...) }
	for _, o := range p.outputs {
		add("CREATE VIEW a%d AS SELECT * FROM %s WHERE k >= 0 AND %s", o.destination, p.tableName(o.a), filters[o.filter])
		b := fmt.Sprintf("(SELECT * FROM %s WHERE k >= 0)", p.tableName(o.b))
		names, selected := []string{"k", "n", "v"}, []string{"CAST(k AS INT) AS k", "CAST(n AS BIGINT) AS n", "v"}
		if o.extra > 0 {
			names, selected = append(names, "e"), append(selected, extraColumns[o.extra].value+" AS e")
		}
		if o.reordered && (o.sink == "view" || o.split > 0) {
			slices.Reverse(selected)
		}
		switch query := "SELECT " + strings.Join(selected, ", ") + " FROM (" + o.query(shapes[o.shape].sql, fmt.Sprint("a", o.destination), b) + ")"; {
		case o.sink == "view":
			add("CREATE MATERIALIZED VIEW %s AS %s", o.name(), query)
		case o.split > 0:
			add("CREATE VIEW q%d AS %s", o.destination, query)
			for i, comparison := range []string{"=", "<>"} {
				add("CREATE TABLE o%d_%d %s; INSERT INTO o%[1]d_%[2]d SELECT %[6]s FROM q%[1]d WHERE MOD(k, %[4]d) %[5]s 0",
					o.destination, i, o.definition(), o.split, comparison, strings.Join(names, ", "))
			}
		default:
			add("CREATE TABLE o%d %s; INSERT INTO o%[1]d %[3]s", o.destination, o.definition(), query)
		}
	}
	sql := fmt.Sprintf("SET 'pipeline.name' = '$CASE'; SET 'execution.runtime-mode' = 'streaming'; SET 'pipeline.sleep' = '1 s';\n"+
		"SET 'parallelism.default' = '%d';\n", p.parallelism)
	if p.ttl {
		sql += "SET 'table.exec.state.ttl' = '7 d';\n"
	}
	for i := range p.tables {
		sql += p.declare(i)
	}
	for _, f := range functions {
		if name, _, _ := strings.Cut(f, "("); strings.Contains(statements.String(), strings.Fields(name)[0]+"(") {
			sql += "CREATE FUNCTION " + f + " WITH ('endpoint.api.url' = '$MODEL');\n"
		}
	}
	return sql + "CREATE TABLE rounds (side INT, turn INT) WITH ('connector' = 'sqlite', 'path' = '$DIR/rounds.db', 'table' = 'rounds');\n" +
		"CREATE MODEL slow INPUT (s STRING) OUTPUT (one STRING) WITH ('provider' = 'openai', 'model' = 'm', 'endpoint' = '$MODEL/chat/completions');\n" +
		statements.String()
}
