//go:build !light

package all

import (
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"maps"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/weirstream/weir/abi/schema"
	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/connectors/shared/allowlist"
	"github.com/weirstream/weir/platform/connectors/shared/mirror"
	"github.com/weirstream/weir/platform/connectors/viewsource"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/topics/jetstream"
)

// access is one way in which a connector names a resource. Its options contain {dir}, {host}, {topic} or nothing.
type access struct{ role, options string }

const (
	historyOptions = `"time":"at","until":"2026-01-01T00:00:00Z","live.format":"json",`
	bucketOptions  = `"endpoint":"http://{host}","region":"us-east-1","access_key":"id","secret_key":"key"`
)

// accesses must have an entry for every role of every connector.
var accesses = map[string][]access{
	"topic": {{"source sink", `"topic":"{topic}"`}},
	"file": {
		{"source sink", `"path":"{dir}/1.json"`}, {"source sink", `"path":"{dir}/"`}, {"source sink", `"path":"{dir}/","format":"parquet"`},
		{"source", `"path":"{dir}/*.json"`}, {"source", `"path":"{dir}/","watch":"1s"`}, {"sink", `"path":"{dir}/new/","partition":"key"`},
		{"source sink", `"path":"s3://bucket/a/",` + bucketOptions},
	},
	"history": {
		{"source", historyOptions + `"files.path":"{dir}/","live.topic":"own"`},
		{"source", historyOptions + `"files.path":"{own}/","live.topic":"{topic}"`},
	},
	"sqlite": {{"source sink lookup", `"path":"{dir}/1.json","table":"t"`}},
	"iceberg": {
		{"source sink", `"path":"{dir}/table/"`}, {"source sink", `"catalog":"http://{host}","table":"a.b"`}, {"source sink", `"path":"s3://bucket/a/",` + bucketOptions},
	},
	"kafka":         {{"source sink", `"brokers":"{host}","topic":"t"`}},
	"postgres":      {{"source sink lookup", `"url":"postgres://{host}/db","username":"u","table":"t"`}},
	"postgres-cdc":  {{"source", `"url":"postgres://{host}/db","username":"u","table":"t","key":"key"`}},
	"mysql":         {{"source sink lookup", `"url":"mysql://{host}/db","username":"u","table":"t"`}},
	"mysql-cdc":     {{"source", `"url":"mysql://{host}/db","username":"u","table":"t","key":"key"`}},
	"redis":         {{"source sink", `"url":"redis://{host}","stream":"s"`}, {"lookup", `"url":"redis://{host}","hash_prefix":"h:","key":"key"`}},
	"elasticsearch": {{"source sink lookup", `"url":"http://{host}","index":"i","key":"key"`}},
	"nats":          {{"source", `"url":"nats://{host}","stream":"s"`}, {"source sink", `"url":"nats://{host}","subject":"s"`}},
	"nats-kv":       {{"source sink lookup", `"url":"nats://{host}","bucket":"b","key":"key"`}},
	"rabbitmq":      {{"source sink", `"url":"amqp://{host}","queue":"q"`}},
	"mqtt":          {{"source sink", `"url":"mqtt://{host}","topic":"t"`}},
	"kinesis":       {{"source sink", `"stream":"s",` + bucketOptions}},
	"http":          {{"source sink", `"url":"http://{host}/"`}},
	"faker":         {{"source lookup", `"fields.key.expression":"k","fields.at.expression":"2026-01-01"`}},
	"view":          {{"source", `"view":"v"`}}, // see TestViewSourcesReadTheirOwnNamespace
	"datagen":       {{"source", ""}},
	"nexmark":       {{"source", ""}},
	"print":         {{"sink", ""}},
	"blackhole":     {{"sink", ""}},

	"postgres-mirror": {{"source sink", `"url":"postgres://{host}/db","username":"u","schema_name":"s"`}},
	"kafka-mirror":    {{"sink", `"brokers":"{host}","schema_name":"s"`}},
	"iceberg-mirror":  {{"sink", `"path":"{dir}/","schema_name":"s"`}, {"sink", `"catalog":"http://{host}","schema_name":"s"`}},
	"topic-mirror":    {{"sink", `"schema_name":"s"`}},
	"mysql-mirror":    {{"source sink", `"url":"mysql://{host}/db","username":"u","schema_name":"s"`}},
}

var isolationRows = schema.MustParse("key:utf8,at:timestamp")

func isolationRowsOf(kind string) *schema.Schema {
	if strings.HasSuffix(kind, mirror.Suffix) {
		return mirror.Events
	}
	return isolationRows
}

func TestEveryConnectorHasIsolationCases(t *testing.T) {
	for _, c := range Table() {
		for role, supported := range map[string]bool{"source": c.Source != nil, "sink": c.Sink != nil, "lookup": c.Lookup != nil} {
			if supported && !slices.ContainsFunc(accesses[c.Name], func(a access) bool { return strings.Contains(a.role, role) }) {
				t.Errorf("connector %s: add the files, hosts and topics that its %s uses to accesses", c.Name, role)
			}
		}
	}
}

func TestViewSourcesReadTheirOwnNamespace(t *testing.T) {
	limits, requested := teamLimits(t, ""), make(chan string, 1)
	env := Environment{
		Namespace: "default", Reach: func(context.Context) (*allowlist.Limits, error) { return limits, nil },
		FollowView: func(ctx context.Context, r *weirv1.FollowViewRequest, _ func(*weirv1.FollowViewResponse) error) error {
			requested <- r.GetNamespace()
			<-ctx.Done()
			return ctx.Err()
		},
	}
	source, err := OpenSource(t.Context(), env, viewsource.Name, []byte(`{"view":"default/v"}`), schema.Must(viewsource.Updates(isolationRows)))
	if err != nil {
		t.Fatal(err)
	}
	reader, err := source.Open(t.Context(), connector.Split{}, nil)
	if err != nil {
		t.Fatal(err)
	}
	if got := <-requested; got != "team" {
		t.Errorf("the source reads a view of namespace %q, want team", got)
	}
	if err := errors.Join(reader.Close(), source.Close()); err != nil {
		t.Error(err)
	}
}

func TestConnectorsCannotAccessForbiddenFiles(t *testing.T) {
	base := t.TempDir()
	own, other, data := filepath.Join(base, "own"), filepath.Join(base, "other"), filepath.Join(base, "data")
	for _, file := range []string{own + "/1.json", other + "/1.json", other + "/below/1.json", data + "/1.json", base + "/peer/1.json", base + "/peer/" + allowlist.DataDirMarker} {
		if err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o755), os.WriteFile(file, []byte(`{"key":"a"}`+"\n"), 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	if err := errors.Join(os.Symlink(other+"/below", own+"/link"), os.Symlink(data, own+"/data")); err != nil {
		t.Fatal(err)
	}
	before := snapshot(t, base)
	protected := &allowlist.Protected{Paths: []string{data}}
	for name, c := range map[string]struct {
		limits *allowlist.Limits
		dir    string
	}{
		"no file access":                   {teamLimits(t, allowlist.None), own},
		"outside the limit":                {teamLimits(t, own), other},
		"parent directory":                 {teamLimits(t, own), own + "/../other"},
		"link":                             {teamLimits(t, own), own + "/link"},
		"parent of a link":                 {teamLimits(t, own), own + "/link/.."},
		"data directory without limit":     {teamLimits(t, "").Protect(protected), data},
		"data directory within the limit":  {teamLimits(t, base).Protect(protected), data},
		"link to the data directory":       {teamLimits(t, "").Protect(protected), own + "/data"},
		"data directory of another server": {teamLimits(t, "").Protect(protected), base + "/peer"},
		"read token":                       {teamLimits(t, own).ForReadToken(), own},
	} {
		eachAccess(t, name, "{dir}", func(t *testing.T, kind, role, options string) {
			t.Helper()
			if strings.HasPrefix(kind, icebergName) && strings.HasSuffix(c.dir, "/..") {
				t.Skip("table locations are URIs, in which .. is resolved lexically")
			}
			requireDenied(t, c.limits, kind, role, strings.ReplaceAll(options, "{dir}", c.dir))
		})
	}
	if after := snapshot(t, base); !maps.Equal(before, after) {
		t.Errorf("files changed from %v to %v", before, after)
	}
}

func TestConnectorsCannotAccessInternalServices(t *testing.T) {
	listener, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	var accepted atomic.Int64
	go func() {
		for c, err := listener.Accept(); err == nil; c, err = listener.Accept() {
			accepted.Add(1)
			_ = c.Close()
		}
	}()
	address := listener.Addr().String()
	limits, err := allowlist.Parse("team", address, "") // the limit allows it explicitly
	if err != nil {
		t.Fatal(err)
	}
	eachAccess(t, "protected", "{host}", func(t *testing.T, kind, role, options string) {
		t.Helper()
		// Clients differ in how they report and retry a failed dial, so the test ends at the first decision.
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		var checked atomic.Bool
		protected := limits.Protect(&allowlist.Protected{Addresses: func() []string {
			checked.Store(true)
			time.AfterFunc(20*time.Millisecond, cancel)
			return []string{address}
		}})
		err := use(ctx, teamEnvironment(protected), kind, role, strings.ReplaceAll(options, "{host}", address))
		if !checked.Load() || accepted.Swap(0) > 0 {
			t.Errorf("the connection was not denied: %v", err)
		}
	})
}

func TestConnectorsCannotAccessOtherNamespaces(t *testing.T) {
	own := t.TempDir()
	eachAccess(t, "topic", "{topic}", func(t *testing.T, kind, role, options string) {
		t.Helper()
		options = strings.ReplaceAll(options, "{own}", own)
		requireDenied(t, teamLimits(t, ""), kind, role, strings.ReplaceAll(options, "{topic}", "other/private"))
		for _, name := range []string{"clicks", "team/clicks"} {
			env, resolved := teamEnvironment(teamLimits(t, "")), ""
			env.Topic = func(_ context.Context, namespace, name string) (jetstream.Topic, error) {
				resolved = namespace + "/" + name
				return jetstream.Topic{}, fs.ErrNotExist
			}
			if err := use(t.Context(), env, kind, role, strings.ReplaceAll(options, "{topic}", name)); resolved != "team/clicks" {
				t.Errorf("%s resolves to %q: %v", name, resolved, err)
			}
		}
	})
	requireDenied(t, teamLimits(t, ""), "redis", "source", `"url":"redis://redis.invalid","stream":"s","password":"${secret:other/password}"`)
}

func eachAccess(t *testing.T, name, placeholder string, test func(t *testing.T, kind, role, options string)) {
	t.Helper()
	for _, c := range Table() {
		for _, a := range accesses[c.Name] {
			for role := range strings.FieldsSeq(a.role) {
				if strings.Contains(a.options, placeholder) {
					t.Run(name+"/"+c.Name+" "+role, func(t *testing.T) { test(t, c.Name, role, a.options) })
				}
			}
		}
	}
}

func teamLimits(t *testing.T, folders string) *allowlist.Limits {
	t.Helper()
	l, err := allowlist.Parse("team", allowlist.None, folders)
	if err != nil {
		t.Fatal(err)
	}
	return l
}

func teamEnvironment(l *allowlist.Limits) Environment {
	return Environment{
		Namespace: jetstream.DefaultNamespace,
		Reach:     func(context.Context) (*allowlist.Limits, error) { return l, nil },
		Secret:    func(context.Context, string, string) (string, error) { return "value", nil },
		Topic: func(_ context.Context, namespace, name string) (jetstream.Topic, error) {
			return jetstream.Topic{Namespace: namespace, Name: name, Partitions: 1, Incarnation: 1}.Normalize(), nil
		},
	}
}

func requireDenied(t *testing.T, l *allowlist.Limits, kind, role, options string) {
	t.Helper()
	err := use(t.Context(), teamEnvironment(l), kind, role, options)
	var refusal *allowlist.Refusal
	var denial *allowlist.Denial
	if !errors.As(err, &refusal) && !errors.As(err, &denial) || !errors.Is(err, connector.ErrPermanent) {
		t.Errorf("%s: got %v, want a permanent access error", options, err)
	}
}

// snapshot returns the content of every file below dir; directories and links are empty.
func snapshot(t *testing.T, dir string) map[string]string {
	t.Helper()
	files := map[string]string{}
	if err := filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
		content, _ := os.ReadFile(path)
		files[path] = string(content)
		return err
	}); err != nil {
		t.Fatal(err)
	}
	return files
}

// use opens a connector and reads, writes or looks up one row.
func use(ctx context.Context, env Environment, kind, role, members string) error {
	ctx = connector.For(ctx, connector.Caller{Namespace: "team", Once: true})
	options := json.RawMessage("{" + members + "}")
	b := batch.NewBuilder(isolationRows)
	b.Column(0).AppendString("a")
	b.Column(1).AppendInt64(0)
	b.EndRow(batch.NoTime)
	row := b.Finish("", 0)
	defer row.Release()
	switch role {
	case "source":
		return readOne(ctx, env, kind, options)
	case "sink":
		return writeOne(ctx, env, kind, options, row)
	}
	l, err := OpenLookup(ctx, env, kind, options, []string{"key"}, isolationRows)
	if err != nil {
		return err
	}
	defer l.Close()
	key := batch.NewBuilder(schema.MustParse("key:utf8"))
	key.Column(0).AppendString("a")
	key.EndRow(batch.NoTime)
	keys := key.Finish("", 0)
	defer keys.Release()
	_, _, err = l.Find(ctx, keys)
	return err
}

func readOne(ctx context.Context, env Environment, kind string, options json.RawMessage) error {
	source, err := OpenSource(ctx, env, kind, options, isolationRowsOf(kind))
	if err != nil {
		return err
	}
	defer source.Close()
	if own := connector.SourceHooksOf(source).Own; own != nil {
		own("pipeline/source")
	}
	splits, err := source.Splits(ctx)
	if err != nil || len(splits) == 0 {
		return err
	}
	r, err := source.Open(ctx, splits[0], nil)
	if err != nil {
		return err
	}
	defer r.Close()
	_, err = r.Next(ctx)
	return err
}

func writeOne(ctx context.Context, env Environment, kind string, options json.RawMessage, row *batch.Batch) error {
	sink, err := OpenSink(ctx, env, kind, options, isolationRowsOf(kind), connector.SinkPlan{Guarantee: connector.AtLeastOnce})
	if err != nil {
		return err
	}
	defer sink.Close()
	w, err := sink.Open(ctx, connector.WriterID{Pipeline: "pipeline", Sink: "sink"})
	if err != nil {
		return err
	}
	defer w.Close()
	if err := w.Write(row); err != nil {
		return err
	}
	if finish := connector.WriterHooksOf(w).Finish; finish != nil {
		finish()
	}
	transaction, err := w.Prepare(ctx, 1)
	if err != nil {
		return err
	}
	return errors.Join(w.Flush(ctx), sink.Publish(ctx, transaction))
}

func TestStandardStreamsRequireFileAccess(t *testing.T) {
	for _, role := range []string{"source", "sink"} {
		requireDenied(t, teamLimits(t, allowlist.None), "file", role, `"path":"-"`)
	}
}
