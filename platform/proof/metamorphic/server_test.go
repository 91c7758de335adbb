package metamorphic

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"connectrpc.com/connect"
	"google.golang.org/protobuf/types/known/timestamppb"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/api/weir/v1/weirv1connect"
	"github.com/weirstream/weir/platform/base/testseed"
	"github.com/weirstream/weir/platform/proof/metamorphic/model"
	"github.com/weirstream/weir/platform/proof/metamorphic/scenario"
	"github.com/weirstream/weir/platform/server"
)

// sharedServer runs several cases concurrently, each with its own names.
type sharedServer struct {
	topics     weirv1connect.TopicServiceClient
	pipelines  weirv1connect.PipelineServiceClient
	sql        weirv1connect.QueryServiceClient
	savepoints weirv1connect.SavepointServiceClient
	endpoint   string
	runs       atomic.Int64
}

func startServer(t *testing.T) *sharedServer {
	s, err := server.Start(context.WithoutCancel(t.Context()), server.Options{DataDir: t.TempDir(), Listen: "127.0.0.1:0", LogBytes: 1 << 30, LetterBytes: 1 << 20, Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.Close() })
	modules := weirv1connect.NewModuleServiceClient(http.DefaultClient, s.URL())
	if err := call(t.Context(), modules.PushModule, &weirv1.PushModuleRequest{Name: scenario.Module, Wasm: guest().wasm}); err != nil {
		t.Fatal(err)
	}
	endpoint := httptest.NewServer(http.HandlerFunc(serveEndpoint))
	t.Cleanup(endpoint.Close)
	return &sharedServer{
		endpoint:   endpoint.URL,
		savepoints: weirv1connect.NewSavepointServiceClient(http.DefaultClient, s.URL()),
		topics:     weirv1connect.NewTopicServiceClient(http.DefaultClient, s.URL()),
		pipelines:  weirv1connect.NewPipelineServiceClient(http.DefaultClient, s.URL()),
		sql:        weirv1connect.NewQueryServiceClient(http.DefaultClient, s.URL()),
	}
}

func TestPipelinesOnAServer(t *testing.T) {
	reached := search(t, scenario.Server, testseed.Size(4, 30), 6, startServer(t).run)
	for _, feature := range []string{"edit", "backfill", "restore", "handoff at a topic", "handoff at a view"} {
		if t.Logf("%s: %d", feature, reached[feature]); reached[feature] == 0 && !t.Failed() && reached["case"] >= 30 {
			t.Errorf("no case has a %s", feature)
		}
	}
}

// serverRun is a case on a server. It uses only the public API.
type serverRun struct {
	*sharedServer
	ctx     context.Context
	c       *scenario.Case
	names   scenario.Names
	reached func(string)

	queries  []scenario.Query // of the revision that the server has accepted
	spelling uint64
	contents []model.Contents
}

// call sends a request and returns only the error.
func call[Request, Response any](ctx context.Context, method func(context.Context, *connect.Request[Request]) (*connect.Response[Response], error), request *Request) error {
	_, err := method(ctx, connect.NewRequest(request))
	return err
}

func (s *sharedServer) run(t *testing.T, c *scenario.Case, reached func(string)) *failure {
	r := &serverRun{sharedServer: s, ctx: t.Context(), c: c, reached: reached, queries: c.Queries, spelling: c.Options.Spelling}
	r.names, c.Endpoint = scenario.Names(fmt.Sprintf("case%d_", s.runs.Add(1))), s.endpoint
	defer r.cleanUp()
	err := r.start()
	for i := 0; i < len(c.Steps) && err == nil; i++ {
		if err = r.step(c.Steps[i]); err != nil {
			err = fmt.Errorf("%s: %w", c.Steps[i].Action, err)
		}
	}
	if err == nil {
		err = r.publish(c.SentinelEvents())
	}
	if err == nil {
		return r.awaitResults()
	}
	return failf(generatedNames.ReplaceAllString(fmt.Sprintf("%.70v", err), "#"), "%v", err)
}

func (r *serverRun) start() error {
	create := func(name string, partitions int) error {
		return call(r.ctx, r.topics.CreateTopic, &weirv1.CreateTopicRequest{Name: name, Partitions: uint32(partitions)})
	}
	for i := range r.c.Tables {
		table := &r.c.Tables[i]
		r.contents = append(r.contents, model.Contents{Table: table})
		var rows []model.Event
		for _, row := range table.Rows {
			rows = append(rows, model.Event{Table: i, Row: row})
		}
		if err := create(r.names.Input(i), table.Partitions); err != nil {
			return err
		}
		if err := r.publish(rows); err != nil {
			return err
		}
	}
	for i, q := range r.c.LastQueries() {
		if q.Output != scenario.View {
			if err := create(r.names.Output(i), 2); err != nil {
				return err
			}
		}
	}
	if sql, handoff := r.c.UpstreamScript(r.names); handoff != nil {
		if r.reached("handoff at a " + handoff.Kind); handoff.Kind == "topic" {
			if err := create(r.names.Handoff(), 2); err != nil {
				return err
			}
		}
		if err := call(r.ctx, r.pipelines.ApplyPipeline, &weirv1.ApplyPipelineRequest{File: sql}); err != nil {
			return err
		}
	}
	return r.apply(r.queries, false)
}

func (r *serverRun) cleanUp() {
	list, err := r.pipelines.ListPipelines(r.ctx, connect.NewRequest(&weirv1.ListPipelinesRequest{}))
	if err != nil {
		return
	}
	all := list.Msg.GetPipelines()
	for i := len(all) - 1; i >= 0; i-- { // readers of a view sort after its pipeline
		if strings.HasPrefix(all[i].GetName(), string(r.names)) {
			name := all[i].GetName()
			call(r.ctx, r.pipelines.StopPipeline, &weirv1.StopPipelineRequest{Name: name, Force: true})
			for range 100 { // until it has stopped
				if err := call(r.ctx, r.pipelines.DeletePipeline, &weirv1.DeletePipelineRequest{Name: name}); connect.CodeOf(err) != connect.CodeFailedPrecondition {
					break
				}
				time.Sleep(20 * time.Millisecond)
			}
		}
	}
	topics, err := r.topics.ListTopics(r.ctx, connect.NewRequest(&weirv1.ListTopicsRequest{}))
	if err != nil {
		return
	}
	for _, topic := range topics.Msg.GetTopics() {
		if strings.HasPrefix(topic.GetName(), string(r.names)) {
			call(r.ctx, r.topics.DeleteTopic, &weirv1.DeleteTopicRequest{Name: topic.GetName()})
		}
	}
}

func (r *serverRun) apply(queries []scenario.Query, backfill bool) error {
	sql := "SET 'pipeline.sleep' = '1 s';\n" + r.c.Script(r.names, queries, r.spelling)
	if err := call(r.ctx, r.pipelines.ApplyPipeline, &weirv1.ApplyPipelineRequest{File: sql, Backfill: backfill}); err != nil {
		return err
	}
	r.queries = queries
	return r.await("the new revision", func(p *weirv1.Pipeline) bool {
		return p.GetRunningRevision() == p.GetRevision() || p.GetAsleepSince() != nil || p.GetState() == "finished"
	})
}

// await waits until the pipeline satisfies a condition and has no backfill.
func (r *serverRun) await(what string, done func(*weirv1.Pipeline) bool) error {
	for deadline := time.Now().Add(stallTimeout); ; time.Sleep(25 * time.Millisecond) {
		list, err := r.pipelines.ListPipelines(r.ctx, connect.NewRequest(&weirv1.ListPipelinesRequest{}))
		if err != nil {
			return err
		}
		waiting := ""
		for _, p := range list.Msg.GetPipelines() {
			switch {
			case !strings.HasPrefix(p.GetName(), string(r.names)):
			case p.GetState() == "failed":
				return fmt.Errorf("the job failed: %s", p.GetError())
			case p.GetReplaces() != "" || p.GetName() == r.names.Pipeline() && !done(p):
				waiting += fmt.Sprintf("; %s is %s %s", p.GetName(), p.GetState(), p.GetError())
			}
		}
		if waiting == "" {
			return nil
		}
		if time.Now().After(deadline) {
			return fmt.Errorf("timed out waiting for %s%s", what, waiting)
		}
	}
}

// negativeZero matches a part of a record key. Equal keys must have equal bytes, or their changes are in different partitions.
var negativeZero = regexp.MustCompile(`:-0(\.0)?([,}])`)

func (r *serverRun) publish(events []model.Event) error {
	records := map[int][]*weirv1.Record{}
	for _, e := range events {
		for _, record := range r.contents[e.Table].Apply(e) {
			if r.c.OmitsKeys(e.Table) && record.Value != nil && e.Row[model.ID].(int64) >= 0 {
				record.Key = nil
			}
			records[e.Table] = append(records[e.Table], &weirv1.Record{Key: negativeZero.ReplaceAll(record.Key, []byte(":0$2")), Value: record.Value})
		}
	}
	for table, records := range records {
		if err := call(r.ctx, r.topics.Publish, &weirv1.PublishRequest{Topic: r.names.Input(table), Records: records}); err != nil {
			return err
		}
	}
	return nil
}

func (r *serverRun) step(step scenario.Step) error {
	name := r.names.Pipeline()
	switch step.Action {
	case scenario.Publish:
		return r.publish(step.Events)
	case scenario.Rescale:
		return call(r.ctx, r.pipelines.RescalePipeline, &weirv1.RescalePipelineRequest{Name: name, Parallelism: uint32(step.N)})
	case scenario.Sleep: // some pipelines never sleep
		start := time.Now()
		return r.await("sleep", func(p *weirv1.Pipeline) bool { return p.GetAsleepSince() != nil || time.Since(start) > 2*time.Second })
	case scenario.Respell:
		previous := r.spelling
		r.spelling = uint64(step.N)
		err := r.apply(r.queries, false)
		if connect.CodeOf(err) == connect.CodeFailedPrecondition && repeatsAJoin(r.queries) { // see isMerged
			r.spelling, err = previous, nil
		}
		return err
	case scenario.Edit:
		return r.edit(step.Queries)
	case scenario.Savepoint:
		return r.unlessRefused("savepoint", call(r.ctx, r.savepoints.CreateSavepoint, &weirv1.CreateSavepointRequest{Pipeline: name}))
	}
	if err := call(r.ctx, r.pipelines.StopPipeline, &weirv1.StopPipelineRequest{Name: name, Force: step.Action == scenario.Kill}); err != nil {
		return err
	}
	if err := r.await("the stop", func(p *weirv1.Pipeline) bool { return p.GetState() == "stopped" || p.GetState() == "finished" }); err != nil {
		return err
	}
	if step.Action == scenario.Restore {
		if err := r.unlessRefused("restore", call(r.ctx, r.savepoints.RestorePipeline, &weirv1.RestorePipelineRequest{Pipeline: name, At: timestamppb.Now()})); err != nil {
			return err
		}
	}
	return call(r.ctx, r.pipelines.ResumePipeline, &weirv1.ResumePipelineRequest{Name: name})
}

// unlessRefused returns the error of a request that the server may refuse, as it does a restore that would repeat output.
func (r *serverRun) unlessRefused(feature string, err error) error {
	if code := connect.CodeOf(err); code == connect.CodeFailedPrecondition || code == connect.CodeNotFound || code == connect.CodeAborted {
		r.reached("refused " + feature)
		return nil
	}
	r.reached(feature)
	return err
}

// edit applies the queries as a careful user would. The server may reject them, but whatever it accepts must be right.
func (r *serverRun) edit(queries []scenario.Query) error {
	for _, feature := range []string{"edit", "backfill"} {
		if err := r.apply(queries, feature == "backfill"); connect.CodeOf(err) != connect.CodeFailedPrecondition {
			r.reached(feature)
			return err
		}
	}
	r.reached("rejected edit")
	return nil
}

// repeatsAJoin reports whether two queries contain the same operation with two inputs.
func repeatsAJoin(queries []scenario.Query) (found bool) {
	first := map[string]int{}
	for i, q := range queries {
		q.Relation.Walk(func(r *model.Relation) {
			if text, _ := json.Marshal(r); len(r.Inputs) > 1 {
				if _, seen := first[string(text)]; !seen {
					first[string(text)] = i
				}
				found = found || first[string(text)] != i
			}
		})
	}
	return found
}
