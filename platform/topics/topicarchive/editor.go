package topicarchive

import (
	"context"
	"encoding/json"
	"maps"
	"slices"

	"github.com/weirstream/weir/platform/store/blob"
)

// Limits of the parts of an archive.
const (
	// SegmentBytes is the memory that the decoded messages of a full segment require.
	SegmentBytes     = 32 << 20
	messageOverhead  = 256
	blockBytes       = 1 << 20
	maxBlockMessages = blockBytes / messageOverhead
	pageNodes        = 32
	// maxLostRanges limits Root.Lost. The oldest ranges are merged, which overstates the loss.
	maxLostRanges = 64
)

// PutFunc stores an object under a name that is relative to the archive's directory. It must not retain content.
type PutFunc func(ctx context.Context, name string, content []byte) error

// Editor prepares the next version of an archive. It must not be used after an error.
type Editor struct {
	Root
	// Put writes to the archive's directory by default.
	Put PutFunc

	base       *Archive
	generation uint64
	builders   map[int]*blockBuilder
	blocks     []Node // of the open segment
	segment    []byte
	sealed     []byte
	decoded    int // the size of the open segment in memory
}

// Edit returns an editor that starts with the content of a.
func (a *Archive) Edit() *Editor {
	generation, _ := ParseName(a.Name)
	put := func(ctx context.Context, name string, content []byte) error {
		_, err := blob.PutBytes(ctx, a.store.blobs, a.Dir+name, content)
		return err
	}
	return &Editor{Root: a.clone(), Put: put, base: a, generation: generation + 1, builders: map[int]*blockBuilder{}}
}

// Append adds a message that follows all others.
func (e *Editor) Append(ctx context.Context, m *Message) error {
	b := e.builders[m.Partition]
	if b == nil {
		b = &blockBuilder{}
		e.builders[m.Partition] = b
	}
	before := len(b.content)
	b.add(m)
	e.Last, e.LastTime, e.decoded = m.Sequence, m.TimeNanos, e.decoded+len(b.content)-before+messageOverhead
	if len(b.content) >= blockBytes || b.node.Partitions[0].Messages == maxBlockMessages {
		e.closeBlock(b)
	}
	if e.decoded < SegmentBytes {
		return nil
	}
	return e.Flush(ctx)
}

// Lose records that the messages after Last and up to a sequence cannot be copied. They may have replaced any mark.
func (e *Editor) Lose(to uint64) {
	if e.Lost = append(e.Lost, Range{e.Last + 1, to}); len(e.Lost) > maxLostRanges {
		e.Lost[1].From = e.Lost[0].From
		e.Lost = e.Lost[1:]
	}
	e.Deleted, e.Last, e.MarksFrom = e.Deleted+to-e.Last, to, to+1
	clear(e.Marks)
}

func (e *Editor) closeBlock(b *blockBuilder) {
	if len(b.content) == 0 {
		return
	}
	e.sealed = seal(e.sealed, b.content)
	b.node.Offset, b.node.Length, b.node.Bytes = int64(len(e.segment)), int64(len(e.sealed)), int64(len(e.sealed))
	e.segment, e.blocks = append(e.segment, e.sealed...), append(e.blocks, b.node)
	*b = blockBuilder{content: b.content[:0]}
}

// Flush writes the open segment, and adds it to Nodes.
func (e *Editor) Flush(ctx context.Context) error {
	for _, partition := range slices.Sorted(maps.Keys(e.builders)) {
		e.closeBlock(e.builders[partition])
	}
	if len(e.blocks) == 0 {
		return nil
	}
	name := objectName(e.generation, e.Last, segmentSuffix)
	for i := range e.blocks {
		e.blocks[i].Object = name
	}
	node, err := e.putPage(ctx, name, e.segment, e.blocks)
	e.Nodes, e.blocks, e.segment, e.decoded = append(e.Nodes, node), nil, e.segment[:0], 0
	return err
}

// putPage writes an object that consists of prefix and a page.
func (e *Editor) putPage(ctx context.Context, name string, prefix []byte, children []Node) (Node, error) {
	content, err := json.Marshal(children)
	if err != nil {
		return Node{}, err
	}
	node, page := summarize(children), seal(nil, content)
	node.Object, node.Offset, node.Length = name, int64(len(prefix)), int64(len(page))
	return node, e.Put(ctx, name, append(prefix, page...))
}

// Expire removes the oldest segments for as long as expired returns true. It is called with the oldest segment and the
// summary of all that remain.
func (e *Editor) Expire(ctx context.Context, expired func(segment, total *Node) bool) (changed bool, err error) {
	for len(e.Nodes) > 0 {
		oldest := &e.Nodes[0]
		if oldest.Level > segmentLevel {
			children, err := e.base.children(ctx, oldest)
			if err != nil {
				return false, err
			}
			e.Nodes = slices.Concat(children, e.Nodes[1:])
			continue
		}
		if !expired(oldest, new(summarize(e.Nodes))) {
			break
		}
		for _, extent := range oldest.Partitions {
			e.Expired[extent.Partition] = extent.Last
		}
		e.First, e.Nodes, changed = oldest.Last+1, e.Nodes[1:], true
	}
	return changed, nil
}

// fold replaces each run of pageNodes nodes of one level with a page.
func (e *Editor) fold(ctx context.Context) error {
	var out []Node
	for _, n := range e.Nodes {
		for out = append(out, n); len(out) >= pageNodes; {
			run := out[len(out)-pageNodes:]
			if slices.ContainsFunc(run, func(other Node) bool { return other.Level != run[0].Level }) {
				break
			}
			page, err := e.putPage(ctx, objectName(e.generation, n.Last, pageSuffix), nil, run)
			if err != nil {
				return err
			}
			out = append(out[:len(out)-pageNodes], page)
		}
	}
	e.Nodes = out
	return nil
}

// Finish writes the remaining objects, and the root last.
func (e *Editor) Finish(ctx context.Context) (*Archive, error) {
	if err := e.Flush(ctx); err != nil {
		return nil, err
	}
	if err := e.fold(ctx); err != nil {
		return nil, err
	}
	content, err := json.Marshal(&e.Root)
	if err != nil {
		return nil, err
	}
	a := &Archive{Root: e.Root, Dir: e.base.Dir, Name: objectName(e.generation, e.Last, rootSuffix), Total: summarize(e.Nodes), store: e.base.store}
	return a, e.Put(ctx, a.Name, seal(nil, content))
}
