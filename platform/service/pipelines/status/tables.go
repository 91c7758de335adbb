package status

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/shellquote"
	"github.com/weirstream/weir/platform/engine/operator/sink"
	"github.com/weirstream/weir/platform/engine/runtime/omissions"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// maxStaleWarnings is the number of stale tables above which one warning describes all of them.
const maxStaleWarnings = 5

// Tables returns the tables of a pipeline's running CDC sources, ordered by name.
func (s *Service) Tables(ctx context.Context, p *catalog.Pipeline) (tables []*weirv1.TableStatus) {
	if !p.Job.State.HasTasks() {
		return nil
	}
	stale := map[sinkTable]string{}
	for _, task := range s.Options.Tasks.Tasks(p.UID, p.Job.Attempt) {
		for i := range task.Operators {
			for _, t := range task.Operators[i].Tables {
				if t.GetSource() == "" {
					stale[sinkTable{task.Operators[i].ID, t.GetName()}] = t.GetDetail()
					continue
				}
				t = proto.CloneOf(t)
				t.ResyncPending = isResyncPending(p, t)
				tables = append(tables, t)
			}
		}
	}
	if len(stale) > 0 {
		g, err := s.sharedGraph(ctx, p)
		if err != nil {
			return nil // the status reports the unreadable graph, and must not show a stale table as streaming
		}
		markStale(tables, stale, omissions.NewFlow(g, sink.Kind).Results)
	}
	slices.SortFunc(tables, func(a, b *weirv1.TableStatus) int {
		return cmp.Or(strings.Compare(a.GetName(), b.GetName()), strings.Compare(a.GetSource(), b.GetSource()))
	})
	return tables
}

type sinkTable struct{ sink, table string }

// markStale marks the streaming tables that a sink of their source has stopped writing.
func markStale(tables []*weirv1.TableStatus, reasons map[sinkTable]string, sinksOf func(source string) []string) {
	for _, t := range tables {
		for _, id := range sinksOf(t.GetSource()) {
			if reason, ok := reasons[sinkTable{id, t.GetName()}]; ok && t.GetPhase() == string(connector.TableStreaming) {
				t.Phase, t.Detail = string(connector.TableStale), reason
			}
		}
	}
}

func isResyncPending(p *catalog.Pipeline, t *weirv1.TableStatus) bool {
	return slices.ContainsFunc(p.Resyncs.Requests, func(r catalog.ResyncRequest) bool {
		return r.Target.Covers(catalog.ResyncTarget{Source: t.GetSource(), Table: t.GetName()}) && p.AwaitsResync() &&
			(r.ID > t.GetResyncId() || r.ID == p.Resyncs.Requests[len(p.Resyncs.Requests)-1].ID)
	})
}

func staleWarnings(pipeline string, tables []*weirv1.TableStatus) (warnings []string) {
	for _, t := range tables {
		if t.GetPhase() == string(connector.TableStale) {
			warnings = append(warnings, fmt.Sprintf("table %s is stale: %s; fix the cause, then run weir pipeline resync %s %s",
				t.GetName(), t.GetDetail(), pipeline, shellquote.Word(t.GetName())))
		}
	}
	if len(warnings) > maxStaleWarnings {
		return []string{fmt.Sprintf("%d tables are stale; fix the causes that weir pipeline status %s lists, then run weir pipeline resync %[2]s", len(warnings), pipeline)}
	}
	return warnings
}
