package snapshot

import (
	"context"
	"fmt"

	"github.com/weirstream/weir/platform/store/blob"
)

// foldWorker takes the place of the worker in the names of the objects that Fold writes.
const foldWorker = "fold"

// logged reports whether the bytes of an extent can be read only from the checkpoint log.
func (x Extent) logged() bool {
	name, _ := x.place()
	return x.Inline == nil && blob.InLog(name)
}

// Fold returns an equivalent manifest that does not refer to the checkpoint log. It copies the extents that are in the
// log into a single object, or into the manifest if they are small. Extents keep their identity.
//
// base is nil or an earlier result of Fold. Segments and retained output in it are not copied again, so its objects must be kept
// until the result has been recorded.
func Fold(ctx context.Context, store blob.Store, m, base *Manifest, volumeBits int) (*Manifest, error) {
	moved := map[segmentID]Extent{}
	if base != nil {
		for _, o := range base.Operators {
			for _, s := range o.Segments {
				moved[s.id()] = s.carried()
			}
		}
	}
	for _, item := range base.retained() {
		for _, c := range item.Chunks {
			if c.Inline == nil || c.Length > smallChunkBytes { // a small inline chunk shares its offset with the next one
				moved[segmentID{c.Object, c.Offset}] = c.carried()
			}
		}
	}
	id := PartID{Pipeline: m.Meta.Pipeline, Checkpoint: m.Meta.Checkpoint, Attempt: m.Meta.Attempt, Worker: foldWorker, VolumeBits: volumeBits}
	w := newObjectWriter(ctx, store, id)
	folded, err := m.Relocated(m.Meta.Pipeline, func(x Extent) (Extent, error) {
		if !x.logged() {
			return x, nil
		}
		key := segmentID{x.Object, x.Offset}
		if to, ok := moved[key]; ok && to.Length == x.Length {
			return to, nil
		}
		moved[key] = Extent{Object: x.Object, Offset: x.Offset, Length: x.Length, Held: w.name, HeldAt: w.length}
		return moved[key], CopyExtent(ctx, store, x, func(b []byte) error {
			_, err := w.Write(b)
			return err
		})
	})
	if err != nil {
		w.abort(err)
	} else {
		err = w.close()
	}
	if err != nil {
		return nil, fmt.Errorf("cannot copy checkpoint %d from the checkpoint log: %w", m.Meta.Checkpoint, err)
	}
	folded.extents(func(_ string, x *Extent) {
		if w.inlined() && x.Held == w.name {
			x.Inline, x.Held = w.buf[x.HeldAt:x.HeldAt+x.Length], ""
		}
	})
	return folded, nil
}

// WriteLoggedManifest stores a manifest in the checkpoint log, and returns its digest and size.
func WriteLoggedManifest(ctx context.Context, store blob.Store, m *Manifest) (digest Digest, size int64, err error) {
	b, digest := m.Encode()
	if _, err := blob.PutBytes(ctx, store, blob.LogName(m.Name(digest)), b); err != nil {
		return digest, 0, fmt.Errorf("cannot write the manifest for checkpoint %d: %w", m.Meta.Checkpoint, err)
	}
	return digest, int64(len(b)), nil
}
