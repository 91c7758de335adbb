package iceberg

import (
	"bufio"
	"bytes"
	"context"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/base/failpoint"
	"github.com/weirstream/weir/platform/connectors/shared/miniotest"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/connectortest"
	"github.com/weirstream/weir/platform/record/format"
	jsonformat "github.com/weirstream/weir/platform/record/format/json"
	"github.com/weirstream/weir/platform/record/format/parquet"
	"github.com/weirstream/weir/platform/store/blob/bucket"
)

func TestMain(m *testing.M) {
	code := m.Run()
	miniotest.Stop()
	javaCatalog.Stop()
	os.Exit(code)
}

var (
	//go:embed testdata/catalog/pom.xml
	catalogPOM []byte
	//go:embed testdata/catalog/Catalog.java
	catalogProgram []byte
)

// javaCatalog is Iceberg's own catalog, which stores tables in its directory.
var javaCatalog = connectortest.Real[*connectortest.Process]{Create: func() (*connectortest.Process, string) {
	dir, why := connectortest.Maven("icebergcatalog", catalogPOM, catalogProgram)
	if why != "" {
		return nil, why
	}
	classes := filepath.Join(dir, "classes") + string(filepath.ListSeparator) + filepath.Join(dir, "lib", "*")
	return connectortest.Begin([]string{"java"}, nil, func(p *connectortest.Process) *exec.Cmd {
		return exec.Command("java", "-Xmx256m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-cp", classes, "Catalog", strconv.Itoa(int(p.Port)), "file://"+p.Dir)
	}, func(p *connectortest.Process) error {
		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
		defer cancel()
		s := NewSink(Config{Catalog: &Catalog{Address: "http://" + p.Address(), Table: "a.b", Client: http.DefaultClient}})
		if _, err := s.catalog.load(ctx); !errors.Is(err, errNoTable) {
			return fmt.Errorf("it finds a table where there is none: %w", err)
		}
		return nil
	})
}, End: func(p *connectortest.Process) { p.End() }}

const numbers = "n:int64,s:utf8"

var next int64

// someRows returns rows that differ from those of all other calls.
func someRows(n int) *batch.Batch {
	b := batch.NewBuilder(schema.MustParse(numbers))
	for range n {
		b.Column(0).AppendInt64(next)
		b.Column(1).AppendString(fmt.Sprint("of ", next%3))
		b.EndRow(batch.NoTime)
		next++
	}
	return b.Finish("", 0)
}

// seen caches the rows of data files.
var seen = map[string][]string{}

// visible reads a table without deletes, matching columns by name.
func visible(t *testing.T, s *Sink, columns string) (rows []string) {
	t.Helper()
	m, err := s.catalog.load(t.Context())
	if errors.Is(err, errNoTable) || err == nil && m.CurrentSnapshot() == nil {
		return nil
	}
	if err != nil {
		t.Fatal(err)
	}
	all, err := s.scan(t.Context(), m, m.CurrentSnapshot())
	if err != nil {
		t.Fatal(err)
	}
	for _, file := range all.data {
		key := m.uuid + file.FilePath() + columns
		if seen[key] == nil {
			content, err := s.files.read(t.Context(), file.FilePath())
			if err != nil {
				t.Fatal(err)
			}
			f, err := parquet.ReadTable(bytes.NewReader(content))
			if err != nil {
				t.Fatal(err)
			}
			seen[key] = tableRows(t, f, schema.MustParse(columns))
		}
		rows = append(rows, seen[key]...)
	}
	return rows
}

func tableRows(t *testing.T, of format.Table, columns *schema.Schema) (lines []string) {
	t.Helper()
	r, err := of.Rows(columns, format.Options{}, format.Place{})
	if err != nil {
		t.Fatal(err)
	}
	b, e := batch.NewBuilder(columns), jsonformat.NewEncoder(columns)
	for err == nil {
		b.Reset()
		err = r.Read(b, 4096, func(bad format.BadRow) { t.Error(bad.Why) })
		for i, cols := 0, b.Rows.Columns(); i < b.Len(); i++ {
			lines = append(lines, string(e.Append(nil, cols, i)))
		}
	}
	if !errors.Is(err, io.EOF) {
		t.Fatal(err)
	}
	return lines
}

// inBuckets opens the buckets of the real server.
func inBuckets(t *testing.T, dial connectortest.Dial) OpenBucket {
	return func(name string, _ map[string]string) (*bucket.Files, error) {
		return bucket.OpenFiles(name, bucket.Access{Endpoint: miniotest.Shared(t).Endpoint(), Region: miniotest.Region, KeyID: miniotest.Key, Secret: miniotest.Secret}, bucket.Limits{Dial: dial})
	}
}

func TestConformanceSuites(t *testing.T) {
	for name, config := range map[string]func(t *testing.T) func(dial connectortest.Dial) Config{
		"a folder": func(t *testing.T) func(connectortest.Dial) Config {
			root := "file://" + t.TempDir() + "/numbers"
			return func(connectortest.Dial) Config { return Config{Location: root} }
		},
		"a folder of a bucket": func(t *testing.T) func(connectortest.Dial) Config {
			root := "s3://" + miniotest.Shared(t).Bucket(t) + "/lake/numbers/"
			return func(dial connectortest.Dial) Config { return Config{Location: root, Bucket: inBuckets(t, dial)} }
		},
		"a catalog": func(t *testing.T) func(connectortest.Dial) Config {
			server := newServer(t, "s3://"+miniotest.Shared(t).Bucket(t)+"/lake")
			return func(dial connectortest.Dial) Config {
				c := server.catalog("shop.numbers")
				if dial != nil {
					c.Client.Transport.(*http.Transport).DialContext = dial
				}
				return Config{Catalog: c, Bucket: inBuckets(t, dial)}
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			c := config(t)
			open := func(t *testing.T, dial connectortest.Dial) connector.Sink {
				return sinkOf(t, c(dial), numbers, map[bool]string{true: "s"}[name == "a folder"])
			}
			before := 0 // rows from earlier suites
			of := connectortest.SinkCase{
				Open:    func(t *testing.T) connector.Sink { return open(t, nil) },
				Rows:    someRows,
				Visible: func(t *testing.T) []string { return visible(t, open(t, nil).(*Sink), numbers)[before:] },
			}
			connectortest.Sink(t, of)
			before = len(of.Visible(t)) + before
			if !strings.HasSuffix(name, "folder") {
				connectortest.SinkCut(t, open, of)
				before = len(of.Visible(t)) + before
			}
			connectortest.SinkRescaled(t, of)
		})
	}
}

// sinkOf returns a sink that commits at every checkpoint.
func sinkOf(t *testing.T, cfg Config, columns, by string) *Sink {
	t.Helper()
	cfg.Schema, cfg.Log = schema.MustParse(columns), slog.New(slog.NewTextHandler(t.Output(), nil))
	if by != "" {
		var err error
		if cfg.Parts, err = ParseParts(by, cfg.Schema); err != nil {
			t.Fatal(err)
		}
	}
	s := NewSink(cfg)
	t.Cleanup(func() { _ = s.Close() })
	return s
}

var writerID = connector.WriterID{Pipeline: "p", Sink: "s"}

// put writes rows and publishes them, as one checkpoint of one writer.
func put(t *testing.T, s *Sink, checkpoint uint64, lines ...string) {
	t.Helper()
	w, err := s.Open(t.Context(), writerID)
	if err != nil {
		t.Fatal(err)
	}
	b := rowsFrom(t, s.cfg.Schema.String(), lines...)
	err = w.Write(b)
	b.Release()
	txn, prepared := w.Prepare(t.Context(), checkpoint)
	if err := errors.Join(err, prepared, s.Publish(t.Context(), txn)); err != nil {
		t.Fatal(err)
	}
}

// others is a process that reads and changes tables with PyIceberg.
type others struct {
	in  io.Writer
	out *bufio.Scanner
}

func startOthers(t *testing.T) *others {
	t.Helper()
	python, err := filepath.Abs("../../../bin/pyiceberg/bin/python")
	if err == nil {
		_, err = os.Stat("../../../bin/pyiceberg/installed")
	}
	if err != nil && os.Getenv("CI") == "" {
		t.Skip("PyIceberg with DuckDB is missing (task tools installs it where it can)")
	}
	if err != nil {
		t.Fatal(err)
	}
	return startProgram(t, exec.CommandContext(t.Context(), python, "-W", "ignore", "testdata/others.py"))
}

// startProgram starts a process that answers one JSON command per line.
func startProgram(t *testing.T, c *exec.Cmd) *others {
	t.Helper()
	var said bytes.Buffer
	c.Stderr = &said
	in, err := c.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	out, err := c.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := c.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = in.Close()
		if err := c.Wait(); err != nil && t.Failed() {
			t.Log(err, said.String())
		}
	})
	lines := bufio.NewScanner(out)
	lines.Buffer(nil, 1<<24)
	return &others{in, lines}
}

func (o *others) do(t *testing.T, command object) []string {
	t.Helper()
	text, err := json.Marshal(command)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := fmt.Fprintf(o.in, "%s\n", text); err != nil {
		t.Fatal(err)
	}
	var answer struct {
		Lines []string
		Error string
	}
	if !o.out.Scan() {
		t.Fatal("it has ended: ", o.out.Err())
	}
	if err := json.Unmarshal(o.out.Bytes(), &answer); err != nil || answer.Error != "" {
		t.Fatal(command, answer.Error, err)
	}
	return answer.Lines
}

func same(t *testing.T, what string, got, want []string) {
	t.Helper()
	if !slices.Equal(got, want) {
		t.Errorf("%s: have\n%s\nwant\n%s", what, strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

const allColumns = "id:int64,small:int16?,ratio:float32?,score:float64?,ok:bool?,price:decimal(9,2)?,big:decimal(38,10)?,city:utf8?,raw:binary?,day:date32?,clock:time?,wall:datetime?,at:timestamp?," +
	"tags:list<utf8?>?,counts:map<utf8,int32?>?,of:struct<x:int32,y:utf8?>?"

func TestOtherEnginesReadAllTypesAndFindRowsByPartition(t *testing.T) {
	o := startOthers(t)
	rows := []string{
		`{"id":1,"small":-3,"ratio":0.5,"score":-1e300,"ok":true,"price":-12.50,"big":12345678901234567890.0000000001,"city":"Ålesund","raw":"AP8=","day":"1969-12-31","clock":"12:30:00.000001",` +
			`"wall":"2026-01-02T03:04:05.678901","at":"2026-01-02T03:04:05.678901Z","tags":["a",null],"counts":{"k":7},"of":{"x":1,"y":"z"}}`,
		`{"id":2}`,
		`{"id":3,"city":"Oslo","price":7.00,"at":"2026-01-03T00:00:00Z","tags":[],"counts":{},"of":{"x":2}}`,
	}
	want := []string{
		`{"id": 1, "small": -3, "ratio": 0.5, "score": -1e+300, "ok": true, "price": "-12.50", "big": "12345678901234567890.0000000001", "city": "Ålesund", "raw": "b'\\x00\\xff'", "day": "1969-12-31", "clock": "12:30:00.000001", ` +
			`"wall": "2026-01-02 03:04:05.678901", "at": "2026-01-02 03:04:05.678901+00:00", "tags": ["a", null], "counts": [["k", 7]], "of": {"x": 1, "y": "z"}}`,
		`{"id": 2, "small": null, "ratio": null, "score": null, "ok": null, "price": null, "big": null, "city": null, "raw": null, "day": null, "clock": null, "wall": null, "at": null, "tags": null, "counts": null, "of": null}`,
		`{"id": 3, "small": null, "ratio": null, "score": null, "ok": null, "price": "7.00", "big": null, "city": "Oslo", "raw": null, "day": null, "clock": null, "wall": null, "at": "2026-01-03 00:00:00+00:00", "tags": [], "counts": [], "of": {"x": 2, "y": null}}`,
	}
	for _, by := range []string{"", "month(at);day(at);city", "bucket(8, city);truncate(10, id)", "month(at);price;day;hour(wall);truncate(1, city);clock"} {
		root := "file://" + t.TempDir() + "/all"
		put(t, sinkOf(t, Config{Location: root}, allColumns, by), 1, rows...)
		files := map[bool]string{true: "1 files", false: "3 files"}[by == ""]
		same(t, by, o.do(t, object{"do": "rows", "folder": root}), append([]string{files}, want...))
		for where, found := range map[string]int{"city == 'Oslo'": 2, "at < '2026-01-03T00:00:00+00:00'": 0, "city is null": 1, "price == 7.00": 2, "id == 2": 1} {
			if got := o.do(t, object{"do": "rows", "folder": root, "where": where}); len(got) != 2 || got[0] != "1 files" || got[1] != want[found] {
				t.Errorf("%s, where %s: %q", by, where, got)
			}
		}
	}
}

// The expected results of DuckDB's queries are computed from the same numbers, without a table.
func TestDuckDBQueriesTables(t *testing.T) {
	o := startOthers(t)
	const rows, commits = 3000, 3
	type group struct{ rows, cents, tags, xs, counts, first, last int }
	cities := []string{"Bergen", "Oslo", "Ålesund"}
	groups := make([]group, len(cities))
	begin := time.Date(2025, 12, 31, 22, 30, 0, 0, time.UTC)
	root := "file://" + t.TempDir() + "/all"
	s := sinkOf(t, Config{Location: root}, allColumns, "day(at);city")
	for commit := range commits {
		lines := make([]string, 0, rows/commits)
		for i := commit; i < rows; i += commits {
			of, tags := &groups[i*i%7%len(cities)], make([]string, i%4)
			for j := range tags {
				tags[j] = strconv.Quote(fmt.Sprint("tag ", j))
			}
			cents, x := i*7919%2000001-1000000, i%11-5
			if of.rows == 0 || i < of.first {
				of.first = i
			}
			of.last = max(of.last, i)
			of.rows, of.cents, of.tags, of.xs, of.counts = of.rows+1, of.cents+cents, of.tags+len(tags), of.xs+x, of.counts+i%5
			lines = append(lines, fmt.Sprintf(`{"id":%d,"city":%q,"price":%s,"at":%q,"tags":[%s],"counts":{"all":%d,"none":0},"of":{"x":%d}}`,
				i, cities[i*i%7%len(cities)], hundredths(cents), begin.Add(time.Duration(i)*time.Minute).Format(time.RFC3339), strings.Join(tags, ","), i%5, x))
		}
		put(t, s, uint64(commit+1), lines...)
	}
	want := make([]string, len(cities))
	for i, g := range groups {
		at := func(row int) string {
			return begin.Add(time.Duration(row) * time.Minute).Format("2006-01-02 15:04:05-07:00")
		}
		want[i] = fmt.Sprintf(`[%q, %d, %q, %q, %q, "%d", "%d", "%d"]`, cities[i], g.rows, hundredths(g.cents), at(g.first), at(g.last), g.tags, g.xs, g.counts)
	}
	same(t, "groups", o.do(t, object{"do": "ask", "folder": root, "query": "SELECT city, count(*), sum(price), min(\"at\"), max(\"at\"), sum(len(tags)), sum(\"of\".x), sum(counts['all']) FROM lake GROUP BY city ORDER BY city"}), want)
	same(t, "types", o.do(t, object{"do": "ask", "folder": root, "query": "SELECT column_name || ' ' || column_type FROM (DESCRIBE lake)"}), []string{
		`["id BIGINT"]`, `["small INTEGER"]`, `["ratio FLOAT"]`, `["score DOUBLE"]`, `["ok BOOLEAN"]`, `["price DECIMAL(9,2)"]`, `["big DECIMAL(38,10)"]`, `["city VARCHAR"]`, `["raw BLOB"]`,
		`["day DATE"]`, `["clock TIME"]`, `["wall TIMESTAMP"]`, `["at TIMESTAMP WITH TIME ZONE"]`, `["tags VARCHAR[]"]`, `["counts MAP(VARCHAR, INTEGER)"]`, `["of STRUCT(x INTEGER, y VARCHAR)"]`,
	})
}

// hundredths formats a decimal.
func hundredths(n int) string {
	sign := ""
	if n < 0 {
		sign, n = "-", -n
	}
	return fmt.Sprintf("%s%d.%02d", sign, n/100, n%100)
}

func TestOtherEnginesWriteToTheSameTable(t *testing.T) {
	o := startOthers(t)
	c := &Catalog{Address: "http://" + javaCatalog.Shared(t).Address(), Table: "shop." + uuid.NewString(), Credential: "weir:5ecret", Scope: "catalog", Client: &http.Client{}}
	// PyIceberg cannot address a nested namespace of this catalog, because it decodes the separator %2E.
	nested := &Catalog{Address: c.Address, Table: "shop.europe." + uuid.NewString(), Credential: c.Credential, Scope: c.Scope, Client: c.Client}
	put(t, sinkOf(t, Config{Catalog: nested}, "id:int64", ""), 1, `{"id":1}`)
	reach := object{"uri": c.Address, "credential": c.Credential}
	do := func(command object) []string {
		t.Helper()
		command["catalog"], command["table"] = reach, c.Table
		return o.do(t, command)
	}
	s := sinkOf(t, Config{Catalog: c}, "id:int64,city:utf8?", "city")
	put(t, s, 1, `{"id":1,"city":"Oslo"}`, `{"id":2}`)
	do(object{"do": "append", "rows": []object{{"id": 3, "city": "Bergen"}}})
	put(t, s, 2, `{"id":4,"city":"Bergen"}`)
	do(object{"do": "add column", "column": "note"})
	put(t, s, 3, `{"id":5,"city":"Oslo"}`)
	same(t, "all", do(object{"do": "rows"}), []string{"5 files", `{"id": 1, "city": "Oslo", "note": null}`, `{"id": 2, "city": null, "note": null}`,
		`{"id": 3, "city": "Bergen", "note": null}`, `{"id": 4, "city": "Bergen", "note": null}`, `{"id": 5, "city": "Oslo", "note": null}`})
	same(t, "some", do(object{"do": "rows", "where": "city == 'Bergen'"}), []string{"2 files", `{"id": 3, "city": "Bergen", "note": null}`, `{"id": 4, "city": "Bergen", "note": null}`})
	m, err := s.catalog.load(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if summary := m.CurrentSnapshot().Summary.Properties; summary["total-records"] != "5" || summary["total-data-files"] != "5" || summary["weir.p.s.0"] != "3" {
		t.Errorf("the newest snapshot says %v", summary)
	}
}

// A process can crash or lose a response at any step. Its work is detected, and applied exactly once.
func TestAnUnacknowledgedCommitIsDetected(t *testing.T) {
	server := newServer(t, "file://"+t.TempDir())
	s := sinkOf(t, Config{Catalog: server.catalog("a.b")}, "id:int64", "")
	put(t, s, 1, `{"id":1}`)
	w, err := s.Open(t.Context(), writerID)
	if err != nil {
		t.Fatal(err)
	}
	checkpoint := uint64(1)
	for name, fault := range map[string]func(){
		"killed before the commit": func() { t.Cleanup(failpoint.Fail(failpoint.SinkChunkPublished, 1)) },
		"killed behind it":         func() { t.Cleanup(failpoint.Fail(failpoint.SinkAckLost, 1)) },
		"its answer is lost":       func() { server.once(http.MethodPost, http.StatusServiceUnavailable, true) },
		"the catalog is away":      func() { server.once(http.MethodPost, http.StatusBadGateway, false) },
		"the token is too old":     func() { server.once(http.MethodGet, statusTokenExpired, false) },
		// The catalog has applied the commit but reports a conflict, because a proxy sent the request twice.
		"it came twice": func() { server.once(http.MethodPost, http.StatusConflict, true) },
	} {
		checkpoint++
		b := rowsFrom(t, "id:int64", fmt.Sprintf(`{"id":%d}`, checkpoint))
		err := w.Write(b)
		b.Release()
		txn, prepared := w.Prepare(t.Context(), checkpoint)
		if err := errors.Join(err, prepared); err != nil {
			t.Fatal(err)
		}
		fault()
		_ = s.Publish(t.Context(), txn)
		for range 2 {
			if err := s.Publish(t.Context(), txn); err != nil {
				t.Fatalf("%s: %v", name, err)
			}
		}
		if rows := visible(t, s, "id:int64"); len(rows) != int(checkpoint) {
			t.Fatalf("%s: %d rows, want %d", name, len(rows), checkpoint)
		}
	}
}

// Tasks that publish while another one commits share the next snapshot.
func TestTasksShareSnapshots(t *testing.T) {
	server := newServer(t, "file://"+t.TempDir())
	const tasks = 8
	var all sync.WaitGroup
	var q *queue
	begin := make(chan struct{}) // closed when the first one commits
	var first sync.Once
	server.inject(func(r *http.Request) (int, bool) {
		if r.Method != http.MethodPost || !strings.HasSuffix(r.URL.Path, "/tables/b") {
			return 0, false
		}
		first.Do(func() {
			close(begin)
			for waiting := 0; waiting < tasks-1 && t.Context().Err() == nil; time.Sleep(time.Millisecond) {
				q.mu.Lock()
				waiting = len(q.waiting)
				q.mu.Unlock()
			}
		})
		return 0, false
	})
	for task := range tasks {
		s := sinkOf(t, Config{Catalog: server.catalog("a.b")}, "id:int64", "")
		w, err := s.Open(t.Context(), connector.WriterID{Pipeline: "p", Sink: "s", Task: task})
		if err != nil {
			t.Fatal(err)
		}
		b := rowsFrom(t, "id:int64", fmt.Sprintf(`{"id":%d}`, task))
		err = w.Write(b)
		b.Release()
		txn, prepared := w.Prepare(t.Context(), 1)
		if err := errors.Join(err, prepared); err != nil {
			t.Fatal(err)
		}
		q = s.queue
		all.Go(func() {
			if task < tasks-1 {
				<-begin
			}
			if err := s.Publish(t.Context(), txn); err != nil {
				t.Error(err)
			}
		})
	}
	all.Wait()
	s := sinkOf(t, Config{Catalog: server.catalog("a.b")}, "id:int64", "")
	if rows := visible(t, s, "id:int64"); len(rows) != tasks {
		t.Errorf("%d rows, want %d", len(rows), tasks)
	}
	if m, err := s.catalog.load(t.Context()); err != nil || len(m.Snapshots()) != 2 {
		t.Errorf("%d tasks made %d snapshots, want 2 (%v)", tasks, len(m.Snapshots()), err)
	}
}

func TestACanceledWaiterDoesNotBlockOthers(t *testing.T) {
	q := &queue{}
	held, release := make(chan struct{}), make(chan struct{})
	var all sync.WaitGroup
	all.Go(func() {
		_ = q.do(t.Context(), &ask{}, func(context.Context, []*ask) error {
			close(held)
			<-release
			return nil
		})
	})
	<-held
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := q.do(ctx, &ask{}, nil); !errors.Is(err, context.Canceled) {
		t.Error(err)
	}
	close(release)
	all.Wait()
	done := 0
	if err := q.do(t.Context(), &ask{}, func(_ context.Context, some []*ask) error { done = len(some); return nil }); err != nil || done != 1 {
		t.Error(done, err)
	}
}

func TestRowsWaitForACommitThroughCheckpointsAndNewColumns(t *testing.T) {
	root := "file://" + t.TempDir() + "/t"
	cfg := Config{Location: root, CommitEvery: 1000 * time.Hour, CommitBytes: 1 << 20}
	s := sinkOf(t, cfg, "id:int64,city:utf8?", "")
	w, err := s.Open(t.Context(), writerID)
	if err != nil {
		t.Fatal(err)
	}
	b := rowsFrom(t, "id:int64,city:utf8?", `{"id":1,"city":"Oslo"}`)
	err = w.Write(b)
	b.Release()
	txn, prepared := w.Prepare(t.Context(), 1)
	if err := errors.Join(err, prepared); err != nil || len(txn.Chunks) > 0 || connector.WriterHooksOf(w).Ripe() {
		t.Fatal("one row is worth a commit: ", err)
	}
	state := w.State()
	for _, columns := range []string{"id:int64,city:utf8?", "id:int64"} { // the second is another revision
		s := sinkOf(t, cfg, columns, "")
		w, err := s.Open(t.Context(), writerID)
		if err == nil {
			err = w.Restore(state)
		}
		if err != nil {
			t.Fatal(err)
		}
		connector.WriterHooksOf(w).Finish()
		txn, err := w.Prepare(t.Context(), 2)
		if err == nil {
			err = s.Publish(t.Context(), txn)
		}
		if err != nil || len(txn.Chunks) == 0 {
			t.Fatal(err)
		}
		same(t, columns, visible(t, s, "id:int64,city:utf8?"), []string{`{"id":1,"city":"Oslo"}`})
	}
}

// Tasks that started buffering rows at different times are due together.
func TestTasksAreDueAtTheSameTime(t *testing.T) {
	s := &Sink{cfg: Config{CommitEvery: time.Minute, CommitBytes: 1}}
	first, second := &writer{sink: s, id: writerID}, &writer{sink: s, id: connector.WriterID{Pipeline: "p", Sink: "s", Task: 1}}
	changes := 0
	for at := time.Unix(0, 0); at.Before(time.Unix(600, 0)); at = at.Add(time.Second) {
		now := first.turn(at)
		if !now.Equal(second.turn(at)) {
			t.Errorf("at %v one task is in the turn of %v, the other in that of %v", at, now, second.turn(at))
		}
		if !now.Equal(first.turn(at.Add(time.Second))) {
			changes++
		}
	}
	if changes != 10 {
		t.Errorf("%d turns in 10 minutes", changes)
	}
}

func TestATableMismatchIsReportedBeforeARowIsWritten(t *testing.T) {
	root := "file://" + t.TempDir() + "/t"
	put(t, sinkOf(t, Config{Location: root}, "id:int64,small:int32?,at:timestamp?,price:decimal(9,2)?,of:struct<x:int32?>?", ""), 1, `{"id":1}`)
	for columns, why := range map[string]string{
		"id:int64,smal:int32":         `no column "smal": did you mean "small"?`,
		"small:int32":                 `requires column "id"`,
		"id:int64?":                   `column "id" is nullable`,
		"id:int64,small:int64":        `column "small" has type BIGINT, but the table's column has type int: promote the table's column to long`,
		"id:int64,at:datetime":        `use TIMESTAMP_LTZ in SQL`,
		"id:int64,price:decimal(9,3)": `column has type decimal(9, 2)`,
		"id:int64,of:struct<x:utf8>":  `column "of.x" has type STRING`,
	} {
		s := sinkOf(t, Config{Location: root}, columns, "")
		_, err := s.Open(t.Context(), writerID)
		if err == nil || !errors.Is(err, connector.ErrPermanent) || !strings.Contains(err.Error(), why) {
			t.Errorf("%s: %v, want %s", columns, err, why)
		}
		if _, err := s.Try(t.Context()); err == nil {
			t.Errorf("%s: a try finds nothing", columns)
		}
	}
	put(t, sinkOf(t, Config{Location: root}, "price:decimal(7,2),small:int8,id:int16", ""), 2, `{"id":2,"small":3,"price":1.50}`)
	s := sinkOf(t, Config{Location: root}, "id:int64", "")
	same(t, "narrower types", visible(t, s, "id:int64,small:int32?,price:decimal(9,2)?"), []string{`{"id":1,"small":null,"price":null}`, `{"id":2,"small":3,"price":1.50}`})
	if saw, err := s.Try(t.Context()); err != nil || saw != "the table exists and has 2 rows" {
		t.Error(saw, err)
	}
	server := newServer(t, "file:///nowhere")
	wrong := server.catalog("a.b")
	wrong.Credential = "weir:wrong"
	away := server.catalog("a.b")
	away.Warehouse = "sea"
	for _, c := range []struct {
		catalog *Catalog
		why     string
	}{{wrong, "rejected the credential: status 401 invalid_client: who is that?"}, {away, "NoSuchWarehouse"}} {
		if _, err := sinkOf(t, Config{Catalog: c.catalog}, "id:int64", "").Open(t.Context(), writerID); err == nil || !strings.Contains(err.Error(), c.why) {
			t.Errorf("%v, want %s", err, c.why)
		}
	}
}

func TestRequestsAreSignedIfTheCatalogRequiresIt(t *testing.T) {
	c := newServer(t, "file://"+t.TempDir()).catalog("a.b")
	c.Credential = ""
	c.Sign = func(_ context.Context, r *http.Request, body []byte) error {
		if sent, err := io.ReadAll(r.Body); err != nil || !bytes.Equal(sent, body) {
			t.Errorf("%q is signed for %q (%v)", body, sent, err)
		}
		r.Body = io.NopCloser(bytes.NewReader(body))
		r.Header.Set("Authorization", "Bearer token-signed")
		return nil
	}
	s := sinkOf(t, Config{Catalog: c}, "id:int64", "")
	put(t, s, 1, `{"id":1}`)
	same(t, "rows", visible(t, s, "id:int64"), []string{`{"id":1}`})
}

func TestOldMarksExpire(t *testing.T) {
	root := "file://" + t.TempDir() + "/t"
	s := sinkOf(t, Config{Location: root}, "id:int64", "")
	put(t, s, 1, `{"id":1}`)
	old := map[string]string{"weir.old.s.0": mark(7, time.Now().Add(-markFor-48*time.Hour)), "weir.new.s.0": mark(7, time.Now()), "owner": "me 2001-01-01"}
	old[markPrefix+writerID.String()] = mark(1, time.Now().Add(-2*markFor)) // the commit that renews it must not delete it
	setProperties(t, s, old)
	put(t, s, 2, `{"id":2}`)
	m := (&lake{t: t, cfg: s.cfg}).metadata()
	if _, there := m.Properties()["weir.old.s.0"]; there || m.Properties()["owner"] == "" || !marked(m.Properties(), connector.WriterID{Pipeline: "new", Sink: "s"}, 7) || !marked(m.Properties(), writerID, 2) || marked(m.Properties(), writerID, 3) {
		t.Errorf("%v", m.Properties())
	}
}
