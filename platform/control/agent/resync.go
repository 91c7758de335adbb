package agent

import (
	"strings"
	"time"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// maxTableDetailBytes keeps the report of thousands of stale tables within the size limit of a request.
const maxTableDetailBytes = 512

// resyncRequests returns the requests for each source, by operator ID.
func resyncRequests(p *catalog.Pipeline, g *jobgraph.Graph) map[string][]connector.ResyncRequest {
	requests := map[string][]connector.ResyncRequest{}
	for _, r := range p.Resyncs.Requests {
		for _, o := range g.Operators() {
			if o.Kind == source.Kind && r.Target.Covers(catalog.ResyncTarget{Source: o.ID, Table: r.Target.Table}) {
				requests[o.ID] = append(requests[o.ID], connector.ResyncRequest{Table: r.Target.Table, ID: r.ID})
			}
		}
	}
	return requests
}

func tablesOf(m *operator.Meter) (tables []*weirv1.TableStatus) {
	now := time.Now().UnixMicro()
	for _, t := range m.Tables() {
		status := &weirv1.TableStatus{
			Name: strings.ToValidUTF8(t.Name, "?"), Source: t.Source, Phase: string(t.Phase), ResyncId: t.Requested,
			Detail:     strings.ToValidUTF8(t.Detail[:min(len(t.Detail), maxTableDetailBytes)], ""),
			CopiedRows: uint64(max(t.Copied, 0)), EstimatedRows: uint64(max(t.About, 0)),
		}
		if t.AsOf != 0 {
			status.LagMs = uint64(max(now-t.AsOf, 0) / 1000)
		}
		tables = append(tables, status)
	}
	return tables
}
