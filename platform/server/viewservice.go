package server

import (
	"net/http"
	"strings"

	"github.com/weirstream/weir/platform/api/weir/v1/weirv1connect"
	"github.com/weirstream/weir/platform/base/auth"
	"github.com/weirstream/weir/platform/control/controller"
	"github.com/weirstream/weir/platform/service/views"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/scheduler"
)

func (s *process) newViews() *views.Service {
	o := views.Options{
		Node: s.node, Blobs: s.blobs, Memory: s.memory, Conn: s.conn, List: s.pipelines.Views, Uses: s.pipelines.UsesOf, Graph: s.pipelines.Graph, Hurry: s.hurry,
		Incomplete: s.pipelines.Completeness.View, ManifestName: controller.ManifestName, Clock: s.options.Clock, LocalReads: s.options.LocalReads,
	}
	o.Feeding = func(uid string) { s.controller.Tell(scheduler.ViewsChanged{UID: uid}) }
	if s.client != nil {
		o.AskLeader = s.client.HoldViews
	}
	return views.New(o)
}

// hurry wakes a sleeping pipeline, or requests an on-demand checkpoint of a running one.
func (s *process) hurry(p *catalog.Pipeline) {
	switch job := &p.Job; {
	case job.State == catalog.JobDormant:
		s.controller.Tell(scheduler.Called{UID: p.UID, Attempt: job.Attempt, News: true})
	case job.State == catalog.JobRunning && job.Last != nil:
		s.controller.Tell(scheduler.CheckpointNeeded{Worker: job.Slots.Worker(0), UID: p.UID, Attempt: job.Attempt, After: job.Last.ID})
	}
}

// readsLocally reports whether a request is a lookup or a subscription that this controller answers itself.
func (s *process) readsLocally(r *http.Request) bool {
	path := r.URL.Path
	reads := strings.HasPrefix(path, auth.ViewsPath+"/") || path == weirv1connect.QueryServiceLookupViewProcedure || path == weirv1connect.QueryServiceSubscribeViewProcedure
	return reads && s.views.ServesReads()
}
