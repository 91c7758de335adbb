package controller

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/weirstream/weir/platform/base/backoff"
	"github.com/weirstream/weir/platform/base/failpoint"
	"github.com/weirstream/weir/platform/engine/runtime/omissions"
	"github.com/weirstream/weir/platform/store/blob"
	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/scheduler"
)

// Retries of a manifest that cannot be written.
const (
	firstRetry = 200 * time.Millisecond
	mostRetry  = 5 * time.Second
)

// writeManifest stores what a checkpoint consists of and answers the core. A
// store that is full or away is tried again for as long as the attempt lives:
// what changed in the epoch is in no other checkpoint.
func (c *Controller) writeManifest(ctx context.Context, a scheduler.WriteManifest) scheduler.Event {
	if a.Same && !c.lastIsLogged(a.UID) {
		c.history.dropped(a.UID, a.ID)
		return scheduler.ManifestWritten{UID: a.UID, Attempt: a.Attempt, ID: a.ID, Same: true}
	}
	defer c.stuck.set(a.UID, "")
	term := c.term.Load()
	retry := backoff.Policy{Initial: firstRetry, Max: mostRetry}.Start()
	for {
		written, err := c.storeManifest(ctx, a)
		if c.term.Load() != term {
			return nil // the core has forgotten that it asked
		}
		if err == nil {
			return written
		}
		if !c.lives(a) || final(err) || ctx.Err() != nil {
			return scheduler.ManifestFailed{UID: a.UID, Attempt: a.Attempt, ID: a.ID, Reason: err.Error()}
		}
		if c.stuck.set(a.UID, err.Error()) {
			c.notify(scheduler.Notify{UID: a.UID, Level: scheduler.Problem, Text: fmt.Sprintf("checkpoint %d is blocked because its manifest cannot be written: %v", a.ID, err)})
		}
		if !retry.Wait(ctx) {
			return scheduler.ManifestFailed{UID: a.UID, Attempt: a.Attempt, ID: a.ID, Reason: err.Error()}
		}
	}
}

// storeManifest writes the manifest to the checkpoint log if it can, and otherwise to the object store.
func (c *Controller) storeManifest(ctx context.Context, a scheduler.WriteManifest) (scheduler.ManifestWritten, error) {
	out := scheduler.ManifestWritten{UID: a.UID, Attempt: a.Attempt, ID: a.ID}
	// After a power failure, a checkpoint must neither contain input that no longer exists, nor lack earlier output that
	// the topics have lost.
	synced := c.options.SyncTopics()
	m, added, err := c.buildManifest(ctx, a)
	if err != nil {
		return out, &finalError{err}
	}
	if err := failpoint.Hit(failpoint.ManifestBuilt); err != nil {
		return out, err
	}
	var digest snapshot.Digest
	if a.Frequent && c.canLog(a.UID) {
		var size int64
		digest, size, err = snapshot.WriteLoggedManifest(ctx, c.options.Blobs, m)
		out.Logged = err == nil
		c.folder.add(a.UID, added+size)
	}
	if !out.Logged {
		if a.Frequent {
			ctx = blob.ShortLived(ctx)
		}
		if a.Frequent && c.options.Tier == nil {
			digest, err = c.options.Manifests.Write(ctx, c.options.Blobs, m)
		} else {
			digest, err = c.writeFolded(ctx, m, nil)
		}
		if err != nil {
			return out, err
		}
	}
	c.observers.notify(m)
	if err := synced(ctx); err != nil {
		return out, fmt.Errorf("the input of the checkpoint is not durable: %w", err)
	}
	out.Digest = catalog.Digest(digest)
	if next := m.NextTimers().Processing; next != snapshot.NoTimer {
		out.NextTimer = next
	}
	return out, failpoint.Hit(failpoint.CheckpointWritten)
}

func (c *Controller) lastIsLogged(uid string) bool {
	p, ok := c.options.Node.View().Pipeline(uid)
	return ok && p.Job.Last != nil && p.Job.Last.Logged
}

// finalError marks what trying again does not mend: parts that contradict each other.
type finalError struct{ error }

func (e *finalError) Unwrap() error { return e.error }

func final(err error) bool {
	var f *finalError
	return errors.As(err, &f)
}

// lives says whether the attempt that a checkpoint belongs to still runs.
func (c *Controller) lives(a scheduler.WriteManifest) bool {
	p, ok := c.options.Node.View().Pipeline(a.UID)
	return ok && p.Job.Attempt == a.Attempt && p.Job.State.HasTasks()
}

// buildManifest returns the manifest of a checkpoint, and the bytes that its parts add.
func (c *Controller) buildManifest(ctx context.Context, a scheduler.WriteManifest) (*snapshot.Manifest, int64, error) {
	prev, err := c.previous(ctx, a)
	if err != nil {
		return nil, 0, fmt.Errorf("cannot read the previous manifest: %w", err)
	}
	var parts []*snapshot.Part
	named := map[string]bool{}
	added := int64(0)
	for _, w := range a.Parts {
		b := w.Part.Inline
		if w.Part.Object != "" {
			if b, err = c.read(ctx, w.Part.Object); err != nil {
				return nil, 0, fmt.Errorf("cannot read the checkpoint data of worker %d: %w", w.Worker, err)
			}
		}
		part, err := snapshot.UnmarshalPart(b)
		if err != nil {
			return nil, 0, fmt.Errorf("cannot read the checkpoint data of worker %d: %w", w.Worker, err)
		}
		for _, op := range part.Operators {
			named[op.Operator] = true
		}
		added += part.ObjectBytes + int64(len(b))
		parts = append(parts, part)
	}
	kind := snapshot.Checkpoint
	if a.Kind == scheduler.ForSavepoint {
		kind = snapshot.Savepoint
	}
	m, err := snapshot.BuildManifest(prev, snapshot.Meta{
		Pipeline: a.UID, Checkpoint: a.ID, Attempt: a.Attempt, Revision: a.Revision, Kind: kind, TakenMicros: time.Now().UnixMicro(),
	}, parts)
	if err != nil {
		return nil, 0, err
	}
	// Operators that a newer revision has no more end with the first checkpoint
	// of that revision: every worker names all operators of its graph.
	var gone []string
	for _, op := range m.Operators {
		if !named[op.Operator] {
			gone = append(gone, op.Operator)
		}
	}
	if len(gone) > 0 {
		m = m.Without(gone...)
	}
	c.useFolded(ctx, m)
	c.history.note(a.UID, a.ID, func(r *Report) { r.SizeBytes, r.TotalBytes, r.NoOmissions = added, TotalBytes(m), !omissions.Any(m) })
	return m, added, nil
}

// previous reads the manifest that this checkpoint follows; nil if there is none.
func (c *Controller) previous(ctx context.Context, a scheduler.WriteManifest) (*snapshot.Manifest, error) {
	if a.Previous.IsZero() {
		return nil, nil
	}
	p, ok := c.options.Node.View().Pipeline(a.UID)
	if !ok {
		return nil, fmt.Errorf("pipeline %s no longer exists", a.UID)
	}
	last := p.Job.Last
	if base := p.Job.Base; last == nil && base != nil && base.Manifest == a.Previous {
		// Another's state was loaded as changed: the first checkpoint holds all of it, and names no file of the other.
		return nil, nil
	}
	if last == nil || last.Manifest != a.Previous {
		return nil, fmt.Errorf("checkpoint %s is no longer the latest", a.Previous)
	}
	return c.options.Manifests.Read(ctx, c.options.Blobs, ManifestName(a.UID, *last), snapshot.Digest(last.Manifest))
}

func (c *Controller) readManifest(ctx context.Context, uid string, cp catalog.Checkpoint) (*snapshot.Manifest, error) {
	return snapshot.ReadManifest(ctx, c.options.Blobs, ManifestName(uid, cp), snapshot.Digest(cp.Manifest))
}

// ManifestName is where the manifest of a committed checkpoint is kept.
func ManifestName(uid string, cp catalog.Checkpoint) string {
	m := snapshot.Manifest{Meta: snapshot.Meta{Pipeline: uid, Checkpoint: cp.ID, Attempt: cp.Attempt}}
	name := m.Name(snapshot.Digest(cp.Manifest))
	if cp.Logged {
		return blob.LogName(name)
	}
	return name
}

func (c *Controller) read(ctx context.Context, name string) ([]byte, error) {
	r, err := c.options.Blobs.Get(ctx, name, 0, -1)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	var b bytes.Buffer
	_, err = io.Copy(&b, r)
	return b.Bytes(), err
}

// TotalBytes is the size of everything that a manifest names, each piece once.
func TotalBytes(m *snapshot.Manifest) int64 {
	type piece struct {
		object string
		offset int64
	}
	seen := map[piece]bool{}
	total := int64(0)
	add := func(x snapshot.Extent) {
		if p := (piece{x.Object, x.Offset}); !seen[p] {
			seen[p] = true
			total += x.Length
		}
	}
	for _, o := range m.Operators {
		for _, s := range o.Segments {
			add(s.Extent)
		}
		for _, t := range o.Tasks {
			for _, it := range t.Items {
				for _, c := range it.Chunks {
					add(c.Extent)
				}
			}
		}
	}
	return total
}
