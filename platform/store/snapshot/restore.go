package snapshot

import (
	"bytes"
	"context"
	"errors"
	"fmt"

	"github.com/weirstream/weir/platform/store/blob"
	"github.com/weirstream/weir/platform/store/state"
)

// Loader takes entries in; a state.Backend is one.
type Loader interface {
	Load(e state.Entry) error
}

// Restore loads an operator's keyed state in a range of key groups. Segments are
// read and decompressed beside each other and merged on the way, so that the
// loader gets each thing once, in order of hashes, and no tombstones. An
// operator that the checkpoint does not know has no state: no error.
func Restore(ctx context.Context, store blob.Store, m *Manifest, operator string, g Groups, to Loader) error {
	o := m.Operator(operator)
	if o == nil {
		return nil
	}
	floors := o.paneFloors()
	for _, u := range o.units(g) {
		if len(u.live) == 0 {
			continue
		}
		err := mergeSegments(ctx, store, operator, u.live, u.groups, func(e *state.Entry) error {
			if e.Tombstone || floors.gone(e) {
				return nil
			}
			return to.Load(*e)
		})
		if err != nil {
			return fmt.Errorf("cannot restore operator %s (key groups %s) from checkpoint %d: %w", operator, u.groups, m.Meta.Checkpoint, err)
		}
	}
	return nil
}

// mergeSegments visits what is valid in a range, in order. Of equal entries the
// newest segment's counts; a tombstone without sub ends everything that older
// segments hold of its state and key.
func mergeSegments(ctx context.Context, store blob.Store, operator string, oldestFirst []SegmentRef, g Groups, visit func(*state.Entry) error) error {
	var open []*cursor
	defer func() {
		for _, c := range open {
			c.close()
		}
	}()
	names := map[string]string{}
	for _, s := range oldestFirst {
		c, err := openCursor(ctx, store, operator, s, g)
		if err != nil {
			return err
		}
		for i, name := range c.index.states { // one text for all, which is quickly compared
			if known, ok := names[name]; ok {
				c.index.states[i] = known
			}
			names[name] = c.index.states[i]
		}
		open = append(open, c)
	}
	var m merger
	for age, c := range open {
		m.add(c, age, c.next())
	}
	for e := m.next(); e != nil; e = m.next() {
		if err := visit(e); err != nil {
			return err
		}
	}
	return m.err
}

// OpenChunk reads a chunk of an item and checks it.
func OpenChunk(ctx context.Context, store blob.Store, c Chunk) ([]byte, error) {
	return readTwice(ctx, func(ctx context.Context) ([]byte, error) { return readChunkOnce(ctx, store, c) })
}

func readChunkOnce(ctx context.Context, store blob.Store, c Chunk) ([]byte, error) {
	b, err := readExtent(ctx, store, c.Extent, 0, c.Length)
	if err != nil {
		return nil, fmt.Errorf("read chunk: %w", err)
	}
	if checksum(b) != c.CRC {
		name, at := locate(c.place())
		return nil, &DamageError{Object: name, Block: -1, Offset: at, Reason: "chunk checksum mismatch"}
	}
	return b, nil
}

// OpenItem reads an item whole.
func OpenItem(ctx context.Context, store blob.Store, ref ItemRef) (Item, error) {
	item := Item{Kind: ref.Kind, Key: ref.Key}
	for _, c := range ref.Chunks {
		b, err := OpenChunk(ctx, store, c)
		if err != nil {
			return Item{}, fmt.Errorf("cannot read the %s item %s: %w", ref.Kind, ref.Key, err)
		}
		item.Data = append(item.Data, b)
	}
	return item, nil
}

// Verify reads everything that a manifest needs and returns every fault: what is
// missing, and what is damaged, with its place.
func Verify(ctx context.Context, store blob.Store, m *Manifest) error {
	var faults []error
	for _, o := range m.Operators {
		for _, s := range o.Segments {
			if err := verifySegment(ctx, store, o.Operator, s); err != nil {
				faults = append(faults, err)
			}
		}
		for _, t := range o.Tasks {
			for _, item := range t.Items {
				if _, err := OpenItem(ctx, store, item); err != nil {
					faults = append(faults, fmt.Errorf("operator %s, task %d: %w", o.Operator, t.Task, err))
				}
			}
		}
	}
	return errors.Join(faults...)
}

func verifySegment(ctx context.Context, store blob.Store, operator string, s SegmentRef) error {
	c, err := openCursor(ctx, store, operator, s, AllGroups())
	if err != nil {
		return err
	}
	defer c.close()
	var last state.Entry
	var count int64
	for c.next() {
		e := c.entry()
		if count > 0 && Compare(&last, e) >= 0 {
			return c.damage(c.block, "entries are out of order")
		}
		last = state.Entry{Hash: e.Hash, State: e.State, Key: bytes.Clone(e.Key)}
		if e.Sub != nil {
			last.Sub = append([]byte{}, e.Sub...)
		}
		count++
	}
	if c.err == nil && count != s.Entries {
		return c.damage(-1, fmt.Sprintf("it has %d entries, but the manifest lists %d", count, s.Entries))
	}
	return c.err
}
