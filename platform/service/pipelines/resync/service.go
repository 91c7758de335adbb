// Package resync resolves and stores the requests that make CDC sources snapshot their tables again. See ADR 174.
package resync

import (
	"context"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/platform/service/pipelines/completeness"
	"github.com/weirstream/weir/platform/service/pipelines/status"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// Service stores resync requests.
type Service struct {
	base         *pipelines.Service
	status       *status.Service
	completeness *completeness.Service
}

// New returns a service for the pipelines of base.
func New(base *pipelines.Service, reports *status.Service, marks *completeness.Service) *Service {
	return &Service{base, reports, marks}
}

// Resync stores a request, which the sources receive after the job has restarted.
func (s *Service) Resync(ctx context.Context, r *weirv1.ResyncPipelineRequest) (*weirv1.ResyncPipelineResponse, error) {
	p, err := s.base.Find("resync", r.GetNamespace(), r.GetName())
	if err != nil {
		return nil, err
	}
	g, err := s.base.Graph(ctx, p)
	if err != nil {
		return nil, err
	}
	return s.request(ctx, p, g, r.GetTable(), false)
}

func (s *Service) request(ctx context.Context, p *catalog.Pipeline, g *jobgraph.Graph, table string, automatic bool) (*weirv1.ResyncPipelineResponse, error) {
	tables, lost := s.status.Tables(ctx, p), p.Job.HasLostOutput()
	targets, err := resolve(g, tables, table)
	if err == nil && lost {
		targets, err = resolve(g, tables, "")
	}
	if err != nil {
		return nil, err
	}
	sinks := classifySinks(g, targets, lost)
	if lost && len(sinks.others) > 0 {
		return nil, problem.Hint(problem.Refuse(pipelines.ErrRefused, "a destination has lost published output, and sink %s cannot be repaired", sinks.others[0]),
			"to accept that this sink may lack rows, run weir pipeline resume %s --accept-data-loss first", p.Name)
	}
	c := &catalog.RequestResync{At: s.base.Now(), UID: p.UID, Revision: p.Current.Number, Targets: targets, Started: completed(p, tables), AcceptLoss: lost, Repair: automatic && len(sinks.repairable) > 0}
	if table == "" || lost {
		c.Targets = []catalog.ResyncTarget{{}}
	}
	result, err := s.base.Options.Node.Propose(ctx, c)
	if err != nil {
		return nil, err
	}
	out := &weirv1.ResyncPipelineResponse{ResyncId: int64(result.Number), RepairableSinks: sinks.repairable, AcceptedLoss: lost}
	for _, t := range targets {
		out.Targets = append(out.Targets, &weirv1.ResyncTarget{Source: t.Source, Table: t.Table})
	}
	return out, nil
}

// completed returns the stored requests for single sources whose tables are streaming again or no longer exist.
func completed(p *catalog.Pipeline, tables []*weirv1.TableStatus) (done []catalog.ResyncRequest) {
	for _, r := range p.Resyncs.Requests {
		reported, running := false, false
		for _, t := range tables {
			reported = reported || t.GetSource() == r.Target.Source
			if r.Target.Covers(catalog.ResyncTarget{Source: t.GetSource(), Table: t.GetName()}) {
				running = running || t.GetResyncId() < r.ID || t.GetPhase() != string(connector.TableStreaming)
			}
		}
		if reported && !running {
			done = append(done, r)
		}
	}
	return done
}
