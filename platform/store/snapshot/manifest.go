package snapshot

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"

	"github.com/weirstream/weir/platform/store/blob"
)

// Manifest describes a checkpoint: the byte ranges that make up the state of a pipeline. The leader derives each manifest
// from the previous one with BuildManifest, and the checkpoint exists once the catalog has committed the manifest's
// digest. A manifest has no lock. WriteManifest modifies it, and it must not be modified once it is shared, as by a
// ManifestCache.
//
// Invariants:
//   - A manifest lists all live state, so a restore never follows a chain of manifests. Garbage collection keeps what
//     Objects returns, so every reference to stored bytes must be an Extent that extents visits.
//   - Keyed state is incremental. The segments of an operator are ordered oldest first, and a newer entry hides an older
//     one. Each segment is live only in its own key groups, and belongs to no task, so rescaling rewrites nothing.
//   - Items are not incremental. Those that a task reports replace its previous ones, and a new attempt replaces the
//     tasks of the old one. Only an item of KindRetained can keep the data of its predecessor.
//   - Operators are sorted by name, and tasks by number. Lookups use binary search, and the encoding depends on that
//     order.
//   - The object's name contains the digest, so a repeated write is harmless, and two leaders cannot overwrite each
//     other's manifests. ReadManifest verifies the digest.
type Manifest struct {
	Meta      Meta
	Operators []OperatorState // by name
}

// Meta says what a manifest is of.
type Meta struct {
	Pipeline    string // uid
	Checkpoint  uint64
	Attempt     uint64
	Revision    uint64 // of the pipeline, that wrote it
	Kind        Kind
	TakenMicros int64 // UTC
}

// Kind tells checkpoints and savepoints apart.
type Kind uint8

// The kinds of manifests.
const (
	Checkpoint Kind = iota + 1
	Savepoint
)

// OperatorState is an operator's part in a manifest.
type OperatorState struct {
	Operator string
	// Segments are oldest first. Each is alive in its own range of key groups,
	// so a change of parallelism leaves them as they are.
	Segments []SegmentRef
	Tasks    []TaskState // by number
}

// TaskState is what a task last reported, keyed state aside.
type TaskState struct {
	Task    int
	Attempt uint64
	Groups  Groups
	Timers  NextTimers
	Items   []ItemRef
}

// Digest is a manifest's SHA-256; it stands in the catalog.
type Digest [sha256.Size]byte

func (d Digest) String() string { return hex.EncodeToString(d[:]) }

// A manifest, version 1; the strings and numbers are as the encoder writes them.
//
//	| "WMAN" 4 | version 2 | objects | meta | operators | SHA-256 of everything before 32 |
const (
	manifestMagic   = "WMAN"
	manifestVersion = 1
)

// Encode gives the bytes and their digest. Equal manifests give equal bytes.
func (m *Manifest) Encode() ([]byte, Digest) {
	b, digest, _ := m.encode(new(draft))
	return b, digest
}

// encode also returns the offsets of the inline extents, in the order of extents. Both slices belong to d.
func (m *Manifest) encode(d *draft) (b []byte, digest Digest, inlineAt []int64) {
	t, body := &d.table, &d.body
	body.str(m.Meta.Pipeline)
	body.uvarint(m.Meta.Checkpoint)
	body.uvarint(m.Meta.Attempt)
	body.uvarint(m.Meta.Revision)
	body.u8(uint8(m.Meta.Kind))
	body.varint(m.Meta.TakenMicros)
	body.uvarint(uint64(len(m.Operators)))
	for _, o := range m.Operators {
		body.str(o.Operator)
		body.segments(t, o.Segments)
		body.uvarint(uint64(len(o.Tasks)))
		for _, task := range o.Tasks {
			body.uvarint(uint64(task.Task))
			body.uvarint(task.Attempt)
			body.groups(task.Groups)
			body.timers(task.Timers)
			body.items(t, task.Items)
		}
	}
	e := encoder{b: slices.Grow(d.message[:0], t.messageBytes(body))}
	e.b = append(e.b, manifestMagic...)
	e.u16(manifestVersion)
	t.encodeTo(&e)
	for i := range t.inlineAt {
		t.inlineAt[i] += int64(len(e.b))
	}
	e.b = append(e.b, body.b...)
	digest = sha256.Sum256(e.b)
	d.message = append(e.b, digest[:]...)
	return d.message, digest, t.inlineAt
}

// DecodeManifest reads a manifest of any version.
func DecodeManifest(b []byte) (*Manifest, Digest, error) {
	m, digest, err := decodeManifest(b)
	if err != nil {
		return nil, digest, fmt.Errorf("read manifest: %w", err)
	}
	return m, digest, nil
}

func decodeManifest(b []byte) (*Manifest, Digest, error) {
	var digest Digest
	if len(b) < 6+len(digest) || string(b[:4]) != manifestMagic {
		return nil, digest, errors.New("the object is not a checkpoint manifest")
	}
	body := b[:len(b)-len(digest)]
	digest = sha256.Sum256(body)
	if !bytes.Equal(digest[:], b[len(body):]) {
		return nil, digest, errors.New("digest mismatch")
	}
	d := decoder{b: body[4:], size: len(body)}
	if v := d.u16(); v == 0 || v > manifestVersion {
		return nil, digest, fmt.Errorf("the format version is %d, but this build supports only versions up to %d; upgrade Weir", v, manifestVersion)
	}
	objects := decodeObjects(&d)
	m := &Manifest{Meta: Meta{Pipeline: d.str(), Checkpoint: d.uvarint(), Attempt: d.uvarint(),
		Revision: d.uvarint(), Kind: Kind(d.u8()), TakenMicros: d.varint()}}
	m.Operators = make([]OperatorState, d.count(3))
	for i := range m.Operators {
		o := OperatorState{Operator: d.str(), Segments: d.segments(objects)}
		o.Tasks = make([]TaskState, d.count(23))
		for j := range o.Tasks {
			o.Tasks[j] = TaskState{Task: d.limited("task index", maxTask), Attempt: d.uvarint(),
				Groups: d.groups(), Timers: d.timers(), Items: d.items(objects)}
		}
		m.Operators[i] = o
	}
	return m, digest, d.end()
}

// Name is where a manifest is kept. It follows from the content, so writing it
// again after a time-out is writing the same object.
func (m *Manifest) Name(digest Digest) string {
	name := appendPrefix(make([]byte, 0, nameBytes), m.Meta.Pipeline, m.Meta.Checkpoint, m.Meta.Attempt)
	return string(hex.AppendEncode(append(name, "manifest-"...), digest[:16]))
}

// WriteManifest stores a manifest, and records in it where its inline bytes are stored, so that the next one can refer to
// them. Afterward, m equals the result of ReadManifest.
func WriteManifest(ctx context.Context, store blob.Store, m *Manifest) (name string, digest Digest, err error) {
	written, err := writeManifest(ctx, store, m)
	return written.name, written.digest, err
}

func writeManifest(ctx context.Context, store blob.Store, m *Manifest) (cachedManifest, error) {
	d := drafts.Get().(*draft)
	b, digest, inlineAt := m.encode(d)
	name := m.Name(digest)
	if err := blob.PutContent(ctx, store, name, b); err != nil {
		return cachedManifest{}, fmt.Errorf("cannot write the manifest for checkpoint %d: %w", m.Meta.Checkpoint, err)
	}
	m.extents(func(_ string, x *Extent) {
		if x.Inline != nil {
			x.Held, x.HeldAt, inlineAt = name, inlineAt[0], inlineAt[1:]
		}
	})
	d.release() // not after an error, when an abandoned upload may still be reading
	return cachedManifest{m, name, digest, len(b)}, nil
}

// hold says that inline bytes stand in the object of that name.
func (m *Manifest) hold(name string) {
	m.extents(func(_ string, x *Extent) {
		if x.Inline != nil {
			x.Held = name
		}
	})
}

// ReadManifest reads a manifest and holds it against the catalog's digest.
func ReadManifest(ctx context.Context, store blob.Store, name string, want Digest) (*Manifest, error) {
	return readTwice(ctx, func(ctx context.Context) (*Manifest, error) { return readManifestOnce(ctx, store, name, want) })
}

func readManifestOnce(ctx context.Context, store blob.Store, name string, want Digest) (*Manifest, error) {
	b, err := blob.ReadRange(ctx, store, name, 0, -1)
	if err != nil {
		return nil, fmt.Errorf("read manifest: %w", err)
	}
	m, digest, err := decodeManifest(b)
	if err == nil && digest != want {
		err = fmt.Errorf("its digest is %s, but the catalog expects %s", digest, want)
	}
	if err != nil {
		return nil, &DamageError{Object: name, Block: -1, Reason: err.Error()}
	}
	m.hold(name)
	return m, nil
}

// Operator finds an operator; nil if the checkpoint has none of it.
func (m *Manifest) Operator(name string) *OperatorState {
	i, found := slices.BinarySearchFunc(m.Operators, name, func(o OperatorState, name string) int {
		return compareStrings(o.Operator, name)
	})
	if !found {
		return nil
	}
	return &m.Operators[i]
}

// Items are an operator's items of one kind, over all its tasks, in order of
// task. Who restores deals them out among the new tasks.
func (m *Manifest) Items(operator, kind string) []ItemRef {
	o := m.Operator(operator)
	if o == nil {
		return nil
	}
	var out []ItemRef
	for _, t := range o.Tasks {
		for _, item := range t.Items {
			if item.Kind == kind {
				out = append(out, item)
			}
		}
	}
	return out
}

// NextTimers are the earliest timers of the whole pipeline.
func (m *Manifest) NextTimers() NextTimers {
	next := NextTimers{NoTimer, NoTimer}
	for _, o := range m.Operators {
		for _, t := range o.Tasks {
			next.Event = min(next.Event, t.Timers.Event)
			next.Processing = min(next.Processing, t.Timers.Processing)
		}
	}
	return next
}

// Without is the manifest less some operators: those that a new revision drops.
func (m *Manifest) Without(operators ...string) *Manifest {
	kept := *m
	kept.Operators = slices.DeleteFunc(slices.Clone(m.Operators), func(o OperatorState) bool {
		return slices.Contains(operators, o.Operator)
	})
	return &kept
}

// Objects are the names of the objects that a manifest needs, sorted; its own
// is not among them.
func (m *Manifest) Objects() []string {
	var names []string
	m.extents(func(_ string, x *Extent) { names = x.appendObjects(names) })
	slices.Sort(names)
	return slices.Compact(names)
}

func (m *Manifest) extents(visit func(operator string, x *Extent)) {
	for _, o := range m.Operators {
		o.extents(visit)
	}
}

func (o *OperatorState) extents(visit func(operator string, x *Extent)) {
	for i := range o.Segments {
		visit(o.Operator, &o.Segments[i].Extent)
	}
	for _, t := range o.Tasks {
		for _, item := range t.Items {
			for i := range item.Chunks {
				visit(o.Operator, &item.Chunks[i].Extent)
			}
		}
	}
}

// clone shares nothing with o that extents can reach.
func (o *OperatorState) clone() *OperatorState {
	c := &OperatorState{Operator: o.Operator, Segments: slices.Clone(o.Segments), Tasks: slices.Clone(o.Tasks)}
	for i := range c.Tasks {
		c.Tasks[i].Items = cloneItems(c.Tasks[i].Items)
	}
	return c
}

func cloneItems(items []ItemRef) []ItemRef {
	items = slices.Clone(items)
	for i := range items {
		items[i].Chunks = slices.Clone(items[i].Chunks)
	}
	return items
}

// StateBytes is about how much of the store a range of an operator's state takes.
func (m *Manifest) StateBytes(operator string, g Groups) int64 {
	o := m.Operator(operator)
	if o == nil {
		return 0
	}
	total := int64(0)
	for _, s := range o.Segments {
		if common, some := s.Groups.intersect(g); some {
			total += s.bytesIn(common)
		}
	}
	return total
}
