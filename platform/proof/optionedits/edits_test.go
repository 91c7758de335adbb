package optionedits

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/api/weir/v1/weirv1connect"
	"github.com/weirstream/weir/platform/base/testseed"
	connectors "github.com/weirstream/weir/platform/connectors/all"
	"github.com/weirstream/weir/platform/connectors/postgres/postgrestest"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/server"
)

const timeout = time.Minute

// capturing limits the cases that use replication slots, of which the database has few.
var capturing = make(chan struct{}, 4)

func TestMain(m *testing.M) {
	code := m.Run()
	postgrestest.Stop()
	os.Exit(code)
}

// with contains the options of a table. In a value, $CASE is the name of the case, $RUN that of the pipeline, and $DIR a
// directory. An empty value omits the option.
type with map[string]string

// edit changes one option.
type edit struct {
	option, to string
	from       with     // differences from the fixture's options
	records    []string // the input before the edit, if the usual one would not show its effect
	last       string   // the input after the edit, if the usual one would be invalid
	script     string   // replaces the fixture's
}

// fixture is a source, sink or lookup with edits of its options.
type fixture struct {
	connector, kind string
	script          string // $WITH stands for the options
	options         with
	edits           []edit
	prepare         func(c *editCase)
	// feed adds input. Its result is complete when it has a row with the word "last", or the pipeline has finished.
	feed func(c *editCase, records []string)
	read func(c *editCase, run string, options with) []string
	// notRun lists the options that have no edit, apart from those for authentication and encryption.
	notRun []string
}

// TestEveryOptionHasAnEdit fails for an option that the other test never changes.
func TestEveryOptionHasAnEdit(t *testing.T) {
	for _, f := range fixtures() {
		spec := connectors.LookupSpec(f.connector)
		switch f.kind {
		case "source":
			spec, _ = connectors.SourceSpec(f.connector)
		case "sink":
			spec, _ = connectors.SinkSpec(f.connector)
		}
		for _, field := range spec.Fields {
			edited := slices.ContainsFunc(f.edits, func(e edit) bool { return spec.Called(e.option, field.Name) })
			if !edited && field.Role != connector.RoleAccess && !slices.Contains(f.notRun, field.Name) {
				t.Errorf("option %s of the %s %s has no edit", field.Name, f.connector, f.kind)
			}
		}
	}
}

func TestAnEditedPipelineEqualsAFreshOne(t *testing.T) {
	var cases []*editCase
	for _, f := range fixtures() {
		for _, e := range f.edits {
			cases = append(cases, &editCase{fixture: f, edit: e, testCase: testCase{name: fmt.Sprintf("c%06d", caseNames.Add(1))}})
		}
	}
	rand.New(rand.NewPCG(testseed.Next(t), 0)).Shuffle(len(cases), func(i, j int) { cases[i], cases[j] = cases[j], cases[i] })
	api := startServer(t)
	var running sync.WaitGroup
	slots := make(chan struct{}, *concurrent)
	for _, c := range cases[:testseed.Size(3, len(cases))] {
		slots <- struct{}{}
		running.Go(func() {
			defer func() { <-slots }()
			t.Run(c.connector+" "+c.kind+" "+c.option, func(t *testing.T) {
				c.t, c.clients, c.search, c.dir = t, api, new(search), t.TempDir()
				c.run()
			})
		})
	}
	running.Wait()
}

type clients struct {
	url       string
	topics    weirv1connect.TopicServiceClient
	pipelines weirv1connect.PipelineServiceClient
	sql       weirv1connect.QueryServiceClient
}

func startServer(t *testing.T) clients {
	s, err := server.Start(context.WithoutCancel(t.Context()), server.Options{DataDir: t.TempDir(), Listen: "127.0.0.1:0", LogBytes: 2 << 30, LetterBytes: 1 << 20, Slots: 8 * *concurrent, Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.Close() })
	secret := &weirv1.SetSecretRequest{Name: "db", Value: []byte(postgrestest.Password)}
	if _, err := weirv1connect.NewSecretServiceClient(http.DefaultClient, s.URL()).SetSecret(t.Context(), connect.NewRequest(secret)); err != nil {
		t.Fatal(err)
	}
	return clients{
		s.URL(),
		weirv1connect.NewTopicServiceClient(http.DefaultClient, s.URL()),
		weirv1connect.NewPipelineServiceClient(http.DefaultClient, s.URL()),
		weirv1connect.NewQueryServiceClient(http.DefaultClient, s.URL()),
	}
}

// testCase is the pipelines, topics and files whose names start with name.
type testCase struct {
	clients
	t         *testing.T
	search    *search
	name, dir string
	db        *postgrestest.Server
}

type editCase struct {
	*fixture
	edit
	testCase
	fed int // the number of calls of feed
}

func (c *editCase) runs() []string { return []string{c.name + "_edited", c.name + "_fresh"} }

func (c *testCase) check(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

func (c *editCase) run() {
	edited, fresh := c.runs()[0], c.runs()[1]
	before := maps.Clone(c.options)
	maps.Copy(before, c.from)
	after := maps.Clone(before)
	after[c.option] = c.to
	if c.connector == "postgres-cdc" {
		capturing <- struct{}{}
		defer func() { <-capturing }()
	}
	c.prepare(c)
	defer c.cleanUp()
	if c.records == nil {
		c.records = firstRecords
	}
	c.feed(c, c.records)
	c.check(c.apply(edited, before, false))
	c.await(func() (bool, string) {
		return c.settled(edited) && len(c.read(c, edited, before)) > 0, "the first result"
	})

	outcome, err := "applied", c.apply(edited, after, false)
	if connect.CodeOf(err) == connect.CodeFailedPrecondition {
		outcome, err = "backfilled", c.apply(edited, after, true)
	}
	if connect.CodeOf(err) == connect.CodeFailedPrecondition {
		c.t.Log("rejected:", err)
		return
	}
	c.check(err)
	c.t.Log(outcome)
	c.await(func() (bool, string) { return c.settled(edited), "the new revision" })
	c.fed++
	c.feed(c, []string{cmp.Or(c.last, lastRecord)})
	if c.option == "slot" { // a fresh run requires its own
		after["slot"] += "_fresh"
	}
	c.check(c.apply(fresh, after, false))
	c.await(func() (bool, string) {
		want, complete := c.result(fresh, after)
		if !complete {
			return false, fmt.Sprintf("the fresh result, which is %q", want)
		}
		got, _ := c.result(edited, after)
		return slices.Equal(got, want), fmt.Sprintf("equal results after the edit was %s:\nedited: %q\nfresh:  %q", outcome, got, want)
	})
}

// result returns the sorted rows of a pipeline, and whether it has processed the last record.
func (c *editCase) result(run string, options with) (rows []string, complete bool) {
	if !c.settled(run) {
		return nil, false
	}
	finished := c.pipeline(run).GetState() == "finished"
	rows = slices.Sorted(slices.Values(c.read(c, run, options)))
	return rows, finished || strings.Contains(strings.Join(rows, ""), "last")
}

func (c *testCase) expand(text, run string) string {
	address := ""
	if c.db != nil {
		address = c.db.Address()
	}
	host, port, _ := strings.Cut(address, ":")
	return strings.NewReplacer("$CASE", c.name, "$RUN", run, "$DIR", c.dir, "$HOST", host, "$PORT", port).Replace(text)
}

func (c *editCase) apply(run string, options with, backfill bool) error {
	clause := "'connector' = '" + c.connector + "'"
	for _, name := range slices.Sorted(maps.Keys(options)) {
		if options[name] != "" {
			clause += fmt.Sprintf(", '%s' = '%s'", name, options[name])
		}
	}
	script := strings.Replace(cmp.Or(c.edit.script, c.fixture.script), "$WITH", clause, 1)
	script = "SET 'pipeline.name' = '$RUN'; SET 'execution.runtime-mode' = 'streaming'; SET 'execution.checkpointing.interval' = '200 ms';\n" + script
	_, err := c.pipelines.ApplyPipeline(c.t.Context(), connect.NewRequest(&weirv1.ApplyPipelineRequest{File: c.expand(script, run), Backfill: backfill}))
	return err
}

func (c *testCase) pipelinesOf(prefix string) []*weirv1.Pipeline {
	list, err := c.pipelines.ListPipelines(c.t.Context(), connect.NewRequest(&weirv1.ListPipelinesRequest{}))
	c.check(err)
	return slices.DeleteFunc(list.Msg.GetPipelines(), func(p *weirv1.Pipeline) bool { return !strings.HasPrefix(p.GetName(), prefix) })
}

// pipeline returns nil if a backfill of the pipeline is in progress.
func (c *testCase) pipeline(run string) *weirv1.Pipeline {
	all := c.pipelinesOf(run)
	for _, p := range all {
		if p.GetState() == "failed" {
			c.t.Fatalf("pipeline %s has failed: %s", p.GetName(), p.GetError())
		}
	}
	if len(all) != 1 {
		return nil
	}
	return all[0]
}

// settled reports whether a pipeline runs its latest revision, or has run it to the end.
func (c *testCase) settled(run string) bool {
	p := c.pipeline(run)
	return p.GetAsleepSince() != nil || p.GetRunningRevision() == p.GetRevision() && (p.GetState() == "running" || p.GetState() == "finished")
}

func (c *testCase) deletePipelines(prefix string) {
	c.await(func() (bool, string) {
		var err error
		for _, p := range c.pipelinesOf(prefix) {
			_, _ = c.pipelines.StopPipeline(c.t.Context(), connect.NewRequest(&weirv1.StopPipelineRequest{Name: p.GetName()})) // it may have finished
			_, failure := c.pipelines.DeletePipeline(c.t.Context(), connect.NewRequest(&weirv1.DeletePipelineRequest{Name: p.GetName()}))
			err = cmp.Or(err, failure)
		}
		return err == nil, fmt.Sprint("the deletion of the pipelines: ", err)
	})
}

func (c *testCase) cleanUp() {
	c.search = new(search) // it must complete even after a failure
	c.deletePipelines(c.name)
	list, err := c.topics.ListTopics(c.t.Context(), connect.NewRequest(&weirv1.ListTopicsRequest{}))
	c.check(err)
	for _, topic := range list.Msg.GetTopics() { // each one reserves storage
		if strings.HasPrefix(topic.GetName(), c.name) {
			_, _ = c.topics.DeleteTopic(c.t.Context(), connect.NewRequest(&weirv1.DeleteTopicRequest{Name: topic.GetName()})) // a backfill's topic is deleted with the original
		}
	}
}
