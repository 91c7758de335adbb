package controller

import (
	"context"
	"sync"

	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/scheduler"
)

// manifestObservers maps each observer to the UID of its pipeline.
type manifestObservers struct{ all sync.Map }

// ObserveManifests passes each manifest that this controller builds for a pipeline to observe, until stop is called. The
// call precedes the checkpoint's commit, which may never happen. Observe must not block or modify the manifest.
func (c *Controller) ObserveManifests(uid string, observe func(*snapshot.Manifest)) (stop func()) {
	c.observers.all.Store(&observe, uid)
	return func() { c.observers.all.Delete(&observe) }
}

func (o *manifestObservers) notify(m *snapshot.Manifest) {
	for observe, uid := range o.all.Range {
		if uid == m.Meta.Pipeline {
			(*observe.(*func(*snapshot.Manifest)))(m)
		}
	}
}

// HeldSavepoint is like Savepoint, but calls held with the manifest of the checkpoint and the digest of the savepoint.
// The checkpoint's output has been published by then, and a running pipeline starts no other checkpoint until held returns.
// If the pipeline stops in the meantime, held is called again with its final checkpoint.
func (c *Controller) HeldSavepoint(ctx context.Context, uid, label string, held func(*snapshot.Manifest, snapshot.Digest)) (id string, err error) {
	return c.savepoint(ctx, scheduler.SavepointRequested{UID: uid, Label: label}, held)
}

// hold calls the function that HeldSavepoint was given for a request, if any.
func (s *savepoints) hold(token uint64, m *snapshot.Manifest, digest snapshot.Digest) {
	if held, ok := s.holders.Load(token); ok {
		held.(func(*snapshot.Manifest, snapshot.Digest))(m, digest)
	}
}
