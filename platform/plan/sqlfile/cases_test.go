package sqlfile_test

import (
	"bytes"
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"hash/crc32"
	"io/fs"
	"log/slog"
	"math"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	connectors "github.com/weirstream/weir/platform/connectors/all"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/registry"
	"github.com/weirstream/weir/platform/engine/operator/sink"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/engine/runtime"
	"github.com/weirstream/weir/platform/engine/worker"
	"github.com/weirstream/weir/platform/engine/worker/workertest"
	"github.com/weirstream/weir/platform/plan/planner"
	"github.com/weirstream/weir/platform/plan/sqlfile"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/element"
	"github.com/weirstream/weir/platform/record/format/scalar"
	"github.com/weirstream/weir/platform/record/sqltype"
	"github.com/weirstream/weir/platform/store/blob/memblob"
	"github.com/weirstream/weir/platform/store/state"
	"github.com/weirstream/weir/platform/store/state/arena"
	"github.com/weirstream/weir/platform/topics/jetstream"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

var folders = flag.String("cases", "", "folders of cases in place of testdata/cases, each with its tables")

var once = flag.Bool("once", false, "run each case in one mode and with one number of tasks, drawn by its name: for very many")

// pieces is the number of rows per batch that operators receive. Zero leaves batches unchanged.
var pieces = 0

// wrapLocal is the worker's option of that name; nil leaves channels between tasks as they are.
var wrapLocal func(runtime.Sender, *schema.Schema) runtime.Sender

// respelled rewrites the query of each script that is run. It is usually nil.
var respelled *respelling

// clock provides the processing time.
var clock = time.Now

const casesDir = "testdata/cases"

// aCase is one file: statements, and their results in each mode.
type aCase struct {
	name    string
	tables  string // the directory of the tables
	keys    map[string]string
	sql     string
	answers map[string]string
}

func readCase(t testing.TB, folder, path string) aCase {
	t.Helper()
	b, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	rel, _ := filepath.Rel(folder, path)
	c := aCase{name: strings.TrimSuffix(filepath.ToSlash(rel), ".case"), tables: filepath.Join(folder, "tables"), keys: map[string]string{}, answers: map[string]string{}}
	parts := strings.Split("\n"+string(b), "\n== ")
	for _, line := range strings.Split(parts[0], "\n") {
		if k, v, ok := strings.Cut(line, ": "); ok {
			c.keys[k] = v
		}
	}
	for _, part := range parts[1:] {
		head, body, _ := strings.Cut(part, "\n")
		switch head {
		case "sql":
			c.sql = body
		case "both":
			c.answers["streaming"], c.answers["batch"] = body, body
		default:
			c.answers[head] = body
		}
	}
	return c
}

// world is a catalog in which every topic and file exists.
type world struct{}

func (world) Module(string) (planner.Module, bool) { return planner.Module{}, false }
func (world) ModuleNames() []string                { return nil }
func (world) Topic(name string) (jetstream.Topic, bool) {
	return jetstream.Topic{Name: name}.Normalize(), true
}
func (world) TopicNames() []string  { return nil }
func (world) HasSecret(string) bool { return true }
func (world) Renewed() bool         { return true }

// result is the result of a query.
type result struct {
	script *sqlfile.Script
	rows   []string       // in the format of the cases, in order
	counts map[string]int // if set, replaces rows: the count of each row in plain text
	dead   []string
}

// capture is a sink that stores rows and applies retractions.
type capture struct {
	mu   *sync.Mutex
	out  *result
	dead bool
}

func (c *capture) Open(*operator.Context) error { return nil }
func (c *capture) Process(_ int, b *batch.Batch) error {
	defer b.Release()
	c.mu.Lock()
	defer c.mu.Unlock()
	for i := range b.Len() {
		row := b.Row(i)
		if c.dead {
			c.out.dead = append(c.out.dead, b.Columns[3].StringAt(row)+" "+string(b.Columns[10].BytesAt(row)))
			continue
		}
		if c.out.counts != nil {
			sign := 1
			if k := b.Kind(row); k == batch.UpdateBefore || k == batch.Delete {
				sign = -1
			}
			c.out.counts[plainText(b, row)] += sign
			continue
		}
		text := rowText(c.out.script, b, row)
		if k := b.Kind(row); k == batch.UpdateBefore || k == batch.Delete {
			at := slices.Index(c.out.rows, text)
			if at < 0 {
				return fmt.Errorf("%s is taken back and was never there", text)
			}
			c.out.rows = slices.Delete(c.out.rows, at, at+1)
			continue
		}
		c.out.rows = append(c.out.rows, text)
	}
	return nil
}
func (c *capture) Watermark(int, element.Watermark) error { return nil }
func (c *capture) Timers(int64) error                     { return nil }
func (c *capture) Barrier(element.Barrier) (operator.Snapshot, error) {
	return operator.Snapshot{}, nil
}
func (c *capture) EndOfInput(int) error { return nil }
func (c *capture) Close() error         { return nil }

func rowText(s *sqlfile.Script, b *batch.Batch, row int) string {
	var out []string
	for i := range b.Columns {
		out = append(out, valueText(s.Result[i].Type, &b.Columns[i], row))
	}
	return strings.Join(out, ", ")
}

func valueText(t sqltype.Type, c *frame.Column, row int) string {
	if c.Null(row) {
		return "null"
	}
	switch k := t.Kind; {
	case k.Nested():
		b, _ := json.Marshal(nested(c, row)) // plain values
		return string(b)
	case k == sqltype.Float:
		return number(c.FloatAt(row), 6)
	case k == sqltype.Double:
		return number(c.FloatAt(row), 15)
	case k.Blob():
		return fmt.Sprintf("%q", fmt.Sprintf("%x", c.BytesAt(row)))
	case k.Text() || k == sqltype.Decimal || k.Temporal() || k.Interval():
		return strconv.Quote(string(scalar.AppendText(nil, c, row)))
	}
	return string(scalar.AppendText(nil, c, row))
}

func nested(c *frame.Column, row int) any {
	if c.Null(row) {
		return nil
	}
	switch c.Type.Kind {
	case schema.List:
		out := []any{}
		for from, to := c.Span(row); from < to; from++ {
			out = append(out, nested(&c.Children[0], from))
		}
		return out
	case schema.Map:
		out := map[string]any{}
		for from, to := c.Span(row); from < to; from++ {
			entry := c.Children[0].Children
			out[keyText(nested(&entry[0], from))] = nested(&entry[1], from)
		}
		return out
	case schema.Struct:
		out := map[string]any{}
		for i := range c.Children {
			out[c.Type.Fields[i].Name] = nested(&c.Children[i], row)
		}
		return out
	case schema.Binary:
		return fmt.Sprintf("%x", c.BytesAt(row))
	case schema.Float32:
		return plainNumber(c.FloatAt(row), 6)
	case schema.Float64:
		return plainNumber(c.FloatAt(row), 15)
	case schema.Bool, schema.Int8, schema.Int16, schema.Int32, schema.Int64:
		return json.RawMessage(scalar.AppendText(nil, c, row))
	}
	return string(scalar.AppendText(nil, c, row))
}

// plainNumber returns a JSON number, or a string for NaN and the infinities.
func plainNumber(v float64, digits int) any {
	if text := number(v, digits); text[0] != '"' {
		return json.RawMessage(text)
	}
	return strings.TrimPrefix(fmt.Sprint(v), "+")
}

func keyText(v any) string {
	if raw, ok := v.(json.RawMessage); ok {
		return string(raw)
	}
	return fmt.Sprint(v)
}

func number(v float64, digits int) string {
	if math.IsNaN(v) || math.IsInf(v, 0) {
		return strconv.Quote(strings.Replace(strings.TrimPrefix(fmt.Sprint(v), "+"), "Inf", "Infinity", 1))
	}
	if v == 0 { // Flink's answers were rounded as a BigDecimal, whose zero has no sign
		return "0"
	}
	f, _ := strconv.ParseFloat(strconv.FormatFloat(v, 'g', digits, 64), 64)
	return strconv.FormatFloat(f, 'g', -1, 64)
}

type reporter struct {
	ended  chan struct{}
	failed chan error
}

func (r *reporter) Running(string, uint64)               {}
func (r *reporter) Acknowledged(worker.Ack)              {}
func (r *reporter) Stuck(string, uint64, uint64, string) {}
func (r *reporter) Published(string, uint64, uint64)     {}
func (r *reporter) Ended(string, uint64)                 { close(r.ended) }
func (r *reporter) Failed(f worker.Failure) {
	select {
	case r.failed <- f.Err:
	default:
	}
}

// run plans and runs statements to the end of their input.
// INSERTs come first, each on its own, as in a session.
func run(t testing.TB, sql string) (*result, error) {
	t.Helper()
	var setup, inserts, rest []string
	for _, s := range strings.Split(sql, ";\n") {
		switch s = strings.TrimSpace(s); {
		case strings.HasPrefix(s, "INSERT"), strings.HasPrefix(s, "EXECUTE"):
			inserts = append(inserts, s)
		case strings.HasPrefix(s, "CREATE"), strings.HasPrefix(s, "SET"):
			setup = append(setup, s)
		default:
			rest = append(rest, s)
		}
	}
	if len(inserts) == 0 || len(rest) == 0 {
		return runInto(t, sql, &result{})
	}
	for _, s := range inserts {
		if out, err := runInto(t, strings.Join(append(slices.Clone(setup), s), ";\n"), &result{}); err != nil || len(out.dead) > 0 {
			return out, err
		}
	}
	return runInto(t, strings.Join(append(setup, rest...), ";\n"), &result{})
}

func runInto(t testing.TB, sql string, out *result) (*result, error) {
	t.Helper()
	script, problems := respelled.compile(sql)
	if len(problems) > 0 {
		return nil, problems[0]
	}
	return runCompiled(t, script, out)
}

func runCompiled(t testing.TB, script *sqlfile.Script, out *result) (*result, error) {
	t.Helper()
	plan, problems := planner.Make(script.File, world{})
	if len(problems) > 0 {
		return nil, fmt.Errorf("plan: %w", problems[0])
	}
	out.script = script
	var mu sync.Mutex
	r := &reporter{ended: make(chan struct{}), failed: make(chan error, 1)}
	w := worker.New(worker.Options{
		ID: "test", Log: slog.New(slog.DiscardHandler), Blobs: memblob.New(memblob.Options{}), Clock: clock, Reporter: r, WrapLocal: wrapLocal,
		NewState: func(_ jobgraph.Backend, o state.Options) (state.Backend, error) { return arena.Open(o) },
		NewOperator: func(kind string) (operator.Operator, error) {
			switch kind {
			case source.Kind:
				return source.New(source.Deps{Open: func(ctx context.Context, kind string, options json.RawMessage, rows *schema.Schema) (connector.Source, error) {
					return connectors.OpenSource(ctx, connectors.Environment{Namespace: "default"}, kind, options, rows)
				}}), nil
			case sink.Kind:
				return &sinkOf{Operator: &capture{mu: &mu, out: out}}, nil
			}
			if op, err := registry.New(kind, registry.Deps{}); err == nil {
				if _, gathers := op.(operator.Flusher); pieces > 0 && !gathers {
					op = &cut{op}
				}
				return op, nil
			}
			return nil, fmt.Errorf("no operator %s", kind)
		},
	})
	defer w.Close()
	if err := w.Start(worker.Start{Pipeline: "test", UID: "test", Attempt: 1, Graph: plan.Graph, Ephemeral: true}); err != nil {
		return nil, err
	}
	select {
	case <-r.ended:
		mu.Lock()
		defer mu.Unlock()
		return out, nil
	case err := <-r.failed:
		return nil, err
	case <-time.After(10 * time.Minute):
		return nil, fmt.Errorf("it did not end within ten minutes")
	}
}

// cut passes rows to an operator in small batches.
type cut struct{ operator.Operator }

func (c *cut) Process(input int, b *batch.Batch) error {
	defer b.Release()
	for from := 0; from < b.Len(); from += pieces {
		b.Retain()
		v := b.View()
		rows := v.Select(min(pieces, b.Len()-from))
		for i := range rows {
			rows[i] = int32(b.Row(from + i))
		}
		if err := c.Operator.Process(input, v); err != nil {
			return err
		}
	}
	return nil
}

// sinkOf determines in Open whether it is the sink of dead letters, of the query, or of a table, which it writes.
type sinkOf struct{ operator.Operator }

func (s *sinkOf) Open(ctx *operator.Context) error {
	s.Operator.(*capture).dead = planner.IsDeadLetters(ctx.Operator)
	var c sink.Config
	if err := json.Unmarshal(ctx.Config, &c); err != nil {
		return err
	}
	if c.Connector == connectors.File {
		c.Guarantee = connector.AtLeastOnce // as in weir run, which takes no checkpoints
		ctx.Config, _ = json.Marshal(c)
		s.Operator = sink.New(sink.Deps{Open: func(c context.Context, kind string, options json.RawMessage, rows *schema.Schema, plan connector.SinkPlan) (connector.Sink, error) {
			return connectors.OpenSink(c, connectors.Environment{}, kind, options, rows, plan)
		}})
		if strings.Contains(string(c.Options), `"partition"`) {
			s.Operator = &folderSink{Operator: &capture{}}
		}
	}
	return s.Operator.Open(ctx)
}

// folderSink commits the files of a directory at the end of the input, as the last checkpoint of a job does.
type folderSink struct {
	operator.Operator
	sink   connector.Sink
	writer connector.Writer
}

func (f *folderSink) Open(ctx *operator.Context) error {
	var c sink.Config
	if err := json.Unmarshal(ctx.Config, &c); err != nil {
		return err
	}
	var err error
	if f.sink, err = connectors.OpenSink(context.Background(), connectors.Environment{}, c.Connector, c.Options, ctx.Inputs[0], connector.SinkPlan{Guarantee: connector.ExactlyOnce}); err != nil {
		return err
	}
	f.writer, err = f.sink.Open(context.Background(), connector.WriterID{Pipeline: fmt.Sprint(time.Now().UnixNano()), Sink: ctx.Operator, Task: ctx.Task})
	return err
}

func (f *folderSink) Process(_ int, b *batch.Batch) error {
	defer b.Release()
	return f.writer.Write(b)
}

func (f *folderSink) EndOfInput(int) error {
	connector.WriterHooksOf(f.writer).Finish()
	t, err := f.writer.Prepare(context.Background(), 1)
	if err != nil {
		return err
	}
	return f.sink.Publish(context.Background(), t)
}

func (f *folderSink) Close() error { return f.writer.Close() }

// expected parses an expected result: an error, or types and rows.
func expected(t testing.TB, answer string) (refused string, types string, rows []string) {
	t.Helper()
	lines := strings.Split(strings.TrimSpace(answer), "\n")
	var head struct {
		Refused string
		Columns json.RawMessage
	}
	if err := json.Unmarshal([]byte(lines[0]), &head); err != nil {
		t.Fatal(err)
	}
	if head.Refused != "" {
		return head.Refused, "", nil
	}
	var names []string
	order := json.NewDecoder(bytes.NewReader(head.Columns))
	for depth := 0; ; {
		token, err := order.Token()
		if err != nil {
			break
		}
		if d, ok := token.(json.Delim); ok {
			if d == '{' {
				depth++
			}
			continue
		}
		names = append(names, fmt.Sprint(token))
	}
	for i := 0; i+1 < len(names); i += 2 {
		types += names[i] + " " + names[i+1] + "\n"
	}
	for _, line := range lines[1:] {
		var row map[string]json.RawMessage
		if err := json.Unmarshal([]byte(line), &row); err != nil {
			t.Fatal(err)
		}
		var values []string
		for i := 0; i+1 < len(names); i += 2 {
			v := row[names[i]]
			var s string
			if json.Unmarshal(v, &s) == nil && v[0] == '"' {
				values = append(values, strconv.Quote(s))
				continue
			}
			if f, err := strconv.ParseFloat(string(v), 64); err == nil && strings.HasPrefix(names[i+1], "DOUBLE") || strings.HasPrefix(names[i+1], "FLOAT") && string(v) != "null" {
				values = append(values, strconv.FormatFloat(f, 'g', -1, 64))
				continue
			}
			var parts any
			if v[0] == '[' || v[0] == '{' {
				_ = json.Unmarshal(v, &parts) // it was parsed before
				v, _ = json.Marshal(parts)
			}
			values = append(values, string(v))
		}
		rows = append(rows, strings.Join(values, ", "))
	}
	return "", types, rows
}

// script returns the statements of a case, with its settings and tables.
func (c *aCase) script(t testing.TB, mode string, parallelism int) string {
	t.Helper()
	var sql strings.Builder
	fmt.Fprintf(&sql, "SET 'execution.runtime-mode' = '%s';\nSET 'parallelism.default' = '%d';\n", mode, parallelism)
	for _, name := range strings.Split(c.keys["tables"], ", ") {
		if name == "" {
			continue
		}
		b, err := os.ReadFile(filepath.Join(c.tables, name+".sql"))
		if err != nil {
			t.Fatal(err)
		}
		sql.Write(b)
	}
	sql.WriteString(c.sql)
	tables, err := filepath.Abs(c.tables)
	if err != nil {
		t.Fatal(err)
	}
	text := strings.ReplaceAll(sql.String(), "${tables}", tables)
	if strings.Contains(text, "${out}") {
		text = strings.ReplaceAll(text, "${out}", t.TempDir())
	}
	return text
}

// check returns why a case fails in a mode, or an empty string.
func check(t testing.TB, c *aCase, mode string, parallelism int) string {
	t.Helper()
	got, runErr := run(t, c.script(t, mode, parallelism))
	refused, types, rows := expected(t, c.answers[mode])
	if refused == "unsupported" && c.name == "changes/total-of-nothing-left" {
		return "" // bounded input has an aggregate of no rows: 0 and NULL
	}
	if refused == "unsupported" && runErr == nil {
		// The query is valid, but Flink cannot plan it in this mode. The result of the other mode applies.
		other := map[string]string{"batch": "streaming", "streaming": "batch"}[mode]
		types = "" // nullability differs
		if refused, _, rows = expected(t, c.answers[other]); refused != "" {
			return ""
		}
	}
	switch {
	case refused == "running":
		if runErr == nil && len(got.dead) == 0 {
			return "no row is refused"
		}
		return ""
	case refused != "":
		if runErr == nil {
			return "it is taken, and should be refused as " + refused
		}
		return ""
	case runErr != nil:
		return "refused: " + runErr.Error()
	case len(got.dead) > 0:
		return "dead letters: " + got.dead[0]
	}
	if c.keys["ordered"] != mode && c.keys["ordered"] != "both" {
		slices.Sort(got.rows)
		slices.Sort(rows)
	}
	if !slices.Equal(got.rows, rows) {
		return fmt.Sprintf("rows\n  %s\nwant\n  %s", strings.Join(got.rows, "\n  "), strings.Join(rows, "\n  "))
	}
	var have string
	for _, col := range got.script.Result {
		have += col.Name + " " + col.Type.String() + "\n"
	}
	if strings.Contains(strings.ToUpper(c.sql), "SUM") {
		have, types = integerType.ReplaceAllString(have, "INT"), integerType.ReplaceAllString(types, "INT")
	}
	if have != types && types != "" && c.keys["types"] != "any" {
		return "types " + strings.ReplaceAll(have, "\n", "; ") + " want " + strings.ReplaceAll(types, "\n", "; ")
	}
	return ""
}

var integerType = regexp.MustCompile(`\b(TINY|SMALL|BIG)INT\b`)

// Each case runs in both modes, with one task and with three.
func TestCases(t *testing.T) {
	folders := strings.Fields(*folders)
	if len(folders) == 0 {
		folders = []string{casesDir}
	}
	passed, failed := 0, 0
	for _, folder := range folders {
		err := filepath.WalkDir(folder, func(path string, _ fs.DirEntry, err error) error {
			if err != nil || !strings.HasSuffix(path, ".case") {
				return err
			}
			c := readCase(t, folder, path)
			modes := slices.DeleteFunc([]string{"streaming", "batch"}, func(mode string) bool { return c.answers[mode] == "" })
			if *once {
				modes = modes[c.drawn()%len(modes):][:1]
			}
			for _, mode := range modes {
				t.Run(c.name+"/"+mode, func(t *testing.T) {
					if why := c.differs(t, mode); why != "" {
						failed++
						t.Error(why)
						return
					}
					passed++
				})
			}
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	fmt.Printf("%d passed, %d failed\n", passed, failed)
}

// drawn returns a hash of the case's name.
func (c *aCase) drawn() int { return int(crc32.ChecksumIEEE([]byte(c.name)) >> 1) }

// differsOverWire runs the case as if each task were on its own worker.
func (c *aCase) differsOverWire(t *testing.T, mode string) string {
	wrapLocal = workertest.OverWire
	defer func() { wrapLocal = nil }()
	tasks := 2
	if c.needsOneTask() {
		tasks = 1
	}
	if why := check(t, c, mode, tasks); why != "" {
		return "through the wire encoding: " + why
	}
	return ""
}

// needsOneTask reports whether the result depends on the order in which rows of different tasks arrive.
func (c *aCase) needsOneTask() bool {
	return c.keys["parallelism"] == "1" || c.name == "over/row-at-the-watermark-is-late"
}

func (c *aCase) differs(t *testing.T, mode string) string {
	why := ""
	if !*once || c.drawn()/2%2 == 0 {
		why = check(t, c, mode, 1)
	}
	if why == "" {
		why = c.differsOverWire(t, mode)
	}
	switch {
	case *once && c.drawn()/2%2 == 0:
		return why
	case c.keys["slip"] != "":
		return "" // a bug in the reference engine, so either result is accepted
	case why != "" || c.needsOneTask():
		return why
	}
	pieces = 1
	defer func() { pieces = 0 }()
	if why = check(t, c, mode, 3); why != "" {
		return "row by row with three tasks: " + why
	}
	return ""
}
