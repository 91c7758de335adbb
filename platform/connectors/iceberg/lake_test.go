package iceberg

import (
	"bytes"
	"context"
	_ "embed"
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"maps"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/connectortest"
	jsonformat "github.com/weirstream/weir/platform/record/format/json"
)

var (
	//go:embed testdata/java/pom.xml
	javaPOM []byte
	//go:embed testdata/java/Main.java
	javaProgram []byte

	javaClient = connectortest.Real[string]{Create: func() (string, string) { return connectortest.Maven("icebergclient", javaPOM, javaProgram) }}
)

// engines are PyIceberg and Iceberg's Java library.
type engines struct{ python, java *others }

func startEngines(t *testing.T) engines {
	dir := javaClient.Shared(t)
	classes := filepath.Join(dir, "classes") + string(filepath.ListSeparator) + filepath.Join(dir, "lib", "*")
	return engines{startOthers(t), startProgram(t, exec.CommandContext(t.Context(), "java", "-Xmx256m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-cp", classes, "Main"))}
}

const cities = "id:int64,city:utf8?"

// lake is a table that several engines access.
type lake struct {
	engines
	t   *testing.T
	cfg Config
	// intercept, if set, handles the next commit request that contains the text in trigger.
	trigger   string
	intercept func(send func() (*http.Response, error)) (*http.Response, error)
}

func (e engines) inDirectory(t *testing.T) *lake {
	return &lake{engines: e, t: t, cfg: Config{Location: "file://" + t.TempDir() + "/t"}}
}

func (e engines) inCatalog(t *testing.T) *lake {
	l := &lake{engines: e, t: t}
	l.cfg.Catalog = &Catalog{Address: "http://" + javaCatalog.Shared(t).Address(), Table: "lake." + uuid.NewString(), Client: &http.Client{Transport: l}}
	return l
}

func (l *lake) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.Body == nil || l.intercept == nil {
		return http.DefaultTransport.RoundTrip(r)
	}
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return nil, err
	}
	send := func() (*http.Response, error) {
		again := r.Clone(r.Context())
		again.Body = io.NopCloser(bytes.NewReader(body))
		return http.DefaultTransport.RoundTrip(again)
	}
	if intercept := l.intercept; bytes.Contains(body, []byte(l.trigger)) {
		l.intercept = nil
		return intercept(send)
	}
	return send()
}

// before runs a function just before the catalog receives the next commit that contains a text.
func (l *lake) before(trigger string, do func()) {
	l.trigger, l.intercept = trigger, func(send func() (*http.Response, error)) (*http.Response, error) {
		do()
		return send()
	}
}

// loseResponse applies the next commit that contains a text, but reports an error or, with twice, sends it again.
func (l *lake) loseResponse(trigger string, twice bool) {
	l.trigger, l.intercept = trigger, func(send func() (*http.Response, error)) (*http.Response, error) {
		if response, err := send(); err == nil {
			response.Body.Close()
		}
		if twice {
			return send()
		}
		return nil, errors.New("connection reset")
	}
}

// do has another engine change the table.
func (l *lake) do(engine *others, command object) {
	l.t.Helper()
	command["catalog"], command["table"] = object{"uri": l.cfg.Catalog.Address}, l.cfg.Catalog.Table
	engine.do(l.t, command)
}

func (l *lake) metadata() *metadata {
	l.t.Helper()
	m, err := newTableStore(&l.cfg).catalog.history(l.t.Context())
	if err != nil {
		l.t.Fatal(err)
	}
	return m
}

// operations returns those of the table's snapshots, oldest first.
func (l *lake) operations() (all []string) {
	for _, s := range l.metadata().Snapshots() {
		all = append(all, string(s.Summary.Operation))
	}
	return all
}

// export returns a file with the table's metadata, in which the given snapshot is current.
func (l *lake) export(id int64) string {
	m, file := l.metadata(), map[string]any{}
	original, err := json.Marshal(m.Metadata)
	d := json.NewDecoder(bytes.NewReader(original))
	d.UseNumber()
	err = errors.Join(err, d.Decode(&file))
	if id != *m.currentID() {
		file["current-snapshot-id"], file["refs"], file["snapshot-log"] = id, object{}, []any{}
	}
	text, encoded := json.Marshal(file)
	path := filepath.Join(l.t.TempDir(), "exported.metadata.json")
	if err := errors.Join(err, encoded, os.WriteFile(path, text, 0o600)); err != nil {
		l.t.Fatal(err)
	}
	return path
}

// check compares the rows that the source, Iceberg's Java library and PyIceberg read with the expected ones.
func (l *lake) check(what, columns string, want ...string) {
	l.t.Helper()
	if l.intercept != nil {
		l.t.Errorf("%s: no commit contained %s", what, l.trigger)
	}
	m := l.metadata()
	want, file := slices.Sorted(slices.Values(want)), l.export(*m.currentID())
	same(l.t, what+", source", readAll(l.t, l.cfg, columns), want)
	same(l.t, what+", Java", l.java.do(l.t, object{"metadata": file}), want)
	if m.CurrentSnapshot().Summary.Properties["total-equality-deletes"] == "0" { // PyIceberg cannot read them
		rows := l.python.do(l.t, object{"do": "rows", "folder": file})[1:]
		for i := range rows {
			rows[i] = strings.ReplaceAll(rows[i], " ", "")
		}
		same(l.t, what+", PyIceberg", slices.Sorted(slices.Values(rows)), want)
	}
}

// orphans returns the data and manifest files that no snapshot references. It fails if a referenced file is missing.
func (l *lake) orphans() []string {
	l.t.Helper()
	m, store, stored := l.metadata(), newTableStore(&l.cfg), map[string]bool{}
	local := func(location string) string {
		return "/" + strings.TrimLeft(strings.TrimPrefix(location, "file:"), "/")
	}
	if err := filepath.WalkDir(local(m.Location()), func(path string, _ fs.DirEntry, err error) error {
		if strings.HasSuffix(path, ".avro") || strings.HasSuffix(path, ".parquet") {
			stored[path] = true
		}
		return err
	}); err != nil {
		l.t.Fatal(err)
	}
	unused := maps.Clone(stored)
	for _, s := range m.Snapshots() {
		manifests, err := store.manifests(l.t.Context(), &s)
		files, listed := store.liveFiles(l.t.Context(), &s)
		if err := errors.Join(err, listed); err != nil {
			l.t.Fatal(err)
		}
		delete(unused, local(s.ManifestList))
		for _, manifest := range manifests {
			delete(unused, local(manifest.FilePath()))
		}
		for _, f := range files {
			if delete(unused, local(f.FilePath())); !stored[local(f.FilePath())] {
				l.t.Errorf("snapshot %d has lost %s", s.SequenceNumber, f.FilePath())
			}
		}
	}
	return slices.Sorted(maps.Keys(unused))
}

// apply writes JSON rows in one batch each. A row that starts with a minus sign deletes its key.
func apply(t *testing.T, w connector.Writer, columns string, lines ...string) {
	t.Helper()
	for _, line := range lines {
		line, deletes := strings.CutPrefix(line, "-")
		b := rowsFrom(t, columns, line)
		if deletes {
			b.MakeKinds()[0] = batch.Delete
		}
		err := w.Write(b)
		if b.Release(); err != nil {
			t.Fatal(err)
		}
	}
}

// commitRows applies rows as one checkpoint, and returns its transaction.
func commitRows(t *testing.T, s *Sink, checkpoint uint64, lines ...string) connector.Transaction {
	t.Helper()
	w := openWriter(t, s)
	apply(t, w, s.cfg.Schema.String(), lines...)
	txn, err := w.Prepare(t.Context(), checkpoint)
	if err != nil {
		t.Fatal(err)
	}
	mustPublish(t, s, txn)
	return txn
}

func openReader(t *testing.T, cfg SourceConfig, columns string, after connector.Position) (connector.Reader, error) {
	cfg.Schema, cfg.PollEvery = schema.MustParse(columns), time.Millisecond
	return NewSource(cfg).Open(t.Context(), connector.Split{ID: onlySplit}, after)
}

// drain returns the sorted rows of a reader, until it ends, has caught up or fails.
func drain(t *testing.T, r connector.Reader) (rows []string, err error) {
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	for f := (connector.Fetch{}); err == nil && !f.Drained; {
		if f, err = r.Next(ctx); f.Batch != nil {
			e := jsonformat.NewEncoder(f.Batch.Schema)
			for i := range f.Batch.Len() {
				rows = append(rows, string(e.Append(nil, f.Batch.Columns, f.Batch.Row(i))))
			}
			f.Batch.Release()
		}
		for _, bad := range f.Rejected {
			rows = append(rows, bad.Reason)
		}
	}
	if slices.Sort(rows); connector.AtEnd(err) {
		err = nil
	}
	return rows, err
}

func readAll(t *testing.T, cfg Config, columns string) (rows []string) {
	t.Helper()
	r, err := openReader(t, SourceConfig{Config: cfg}, columns, nil)
	if err == nil {
		rows, err = drain(t, r)
	}
	if err != nil {
		t.Fatal(err)
	}
	return rows
}
