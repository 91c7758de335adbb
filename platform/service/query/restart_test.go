package query

import (
	"context"
	"errors"
	"testing"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/engine/operator/changelog/view"
	"github.com/weirstream/weir/platform/plan/frontend"
	"github.com/weirstream/weir/platform/plan/planner"
	"github.com/weirstream/weir/platform/record/sqltype"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/platform/service/views"
	"github.com/weirstream/weir/platform/store/blob/memblob"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// sweeping has a view whose checkpoint is always gone when it is read.
type sweeping struct{ asked int }

func (*sweeping) Module(context.Context, string, string) (planner.Module, bool) {
	return planner.Module{}, false
}
func (*sweeping) ModuleNames(string) []string    { return nil }
func (*sweeping) HasSecret(string, string) bool  { return false }
func (*sweeping) Tables(string) []*catalog.Table { return nil }
func (*sweeping) StoredText(context.Context, catalog.Digest, catalog.Digest) ([]byte, error) {
	return nil, nil
}
func (*sweeping) Infer(_ context.Context, _ string, script *frontend.Script, _ pipelines.Inference) (*frontend.Script, error) {
	return script, nil
}
func (*sweeping) PushInlineFunctions(context.Context, string, *frontend.Script) error { return nil }
func (*sweeping) Catalog() *catalog.State                                             { return catalog.New() }
func (s *sweeping) Views(context.Context, string) ([]pipelines.View, error) {
	s.asked++
	p := &catalog.Pipeline{Name: "p", Job: catalog.Job{Last: &catalog.Checkpoint{ID: uint64(s.asked), Manifest: catalog.Digest{1}}}}
	return []pipelines.View{{Config: view.Config{Name: "v", Columns: []view.Column{{Name: "n", Type: sqltype.Of(sqltype.BigInt)}}}, Pipeline: p}}, nil
}

// A query whose checkpoint is garbage-collected during the read does not fail, unless that happens on every attempt.
func TestAQueryRestartsWhenItsCheckpointIsGarbageCollected(t *testing.T) {
	p := &sweeping{}
	s := New(Options{Pipelines: p, Views: views.New(views.Options{}), Blobs: memblob.New(memblob.Options{}), ManifestName: func(string, catalog.Checkpoint) string { return "gone" },
		Limits: func(string) catalog.MemoryLimits { return catalog.MemoryLimits{} }})
	err := s.Run(t.Context(), &weirv1.RunQueryRequest{Sql: "SELECT * FROM v"}, func(m *weirv1.RunQueryResponse) error {
		t.Errorf("it sends %v", m)
		return nil
	})
	if !errors.Is(err, catalog.ErrStale) || p.asked != mostAttempts {
		t.Errorf("after %d attempts: %v", p.asked, err)
	}
}

func TestTheFirstResponseIsSentBeforeTheRows(t *testing.T) {
	var sent []*weirv1.RunQueryResponse
	first, rows := &weirv1.RunQueryResponse{Notes: []string{"a"}}, &weirv1.RunQueryResponse{Rows: []string{"[1]"}}
	b := &beginning{first: first, send: func(m *weirv1.RunQueryResponse) error { sent = append(sent, m); return nil }}
	for range 2 {
		if err := b.put(rows); err != nil {
			t.Fatal(err)
		}
	}
	if err := b.end(); err != nil || len(sent) != 3 || sent[0] != first || sent[1] != rows {
		t.Errorf("%v, %v", sent, err)
	}
}
