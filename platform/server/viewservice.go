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

func (c *controllerRole) newViews() *views.Service {
	o := views.Options{
		Node: c.raft.Node, Blobs: c.objects.blobs, Memory: c.memory, Conn: c.nats.conn, List: c.services.pipelines.Views, Uses: c.services.pipelines.UsesOf, Graph: c.services.pipelines.Graph, Hurry: c.hurry,
		Incomplete: c.services.pipelines.Completeness.View, ManifestName: controller.ManifestName, Clock: c.options.Clock, LocalReads: c.options.LocalReads,
	}
	o.Feeding = func(uid string) { c.services.scheduler.Tell(scheduler.ViewsChanged{UID: uid}) }
	if c.raft.client != nil {
		o.AskLeader = c.raft.client.HoldViews
	}
	return views.New(o)
}

// hurry wakes a sleeping pipeline, or requests an on-demand checkpoint of a running one.
func (c *controllerRole) hurry(p *catalog.Pipeline) {
	switch job := &p.Job; {
	case job.State == catalog.JobDormant:
		c.services.scheduler.Tell(scheduler.Called{UID: p.UID, Attempt: job.Attempt, News: true})
	case job.State == catalog.JobRunning && job.Last != nil:
		c.services.scheduler.Tell(scheduler.CheckpointNeeded{Worker: job.Slots.Worker(0), UID: p.UID, Attempt: job.Attempt, After: job.Last.ID})
	}
}

// readsLocally reports whether a request is a lookup or a subscription that this controller answers itself.
func (c *controllerRole) readsLocally(r *http.Request) bool {
	path := r.URL.Path
	reads := strings.HasPrefix(path, auth.ViewsPath+"/") || path == weirv1connect.QueryServiceLookupViewProcedure || path == weirv1connect.QueryServiceSubscribeViewProcedure
	return reads && c.services.views.ServesReads()
}
