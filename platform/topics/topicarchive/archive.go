package topicarchive

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"

	lru "github.com/hashicorp/golang-lru/v2"

	"github.com/weirstream/weir/platform/store/blob"
)

// cachedPages limits the decoded pages of a Store.
const cachedPages = 256

// Store reads the archives in an object store. It is safe for concurrent use.
type Store struct {
	blobs blob.Store
	pages *lru.Cache[string, []Node]
}

// NewStore returns a store with an empty cache.
func NewStore(blobs blob.Store) *Store {
	pages, _ := lru.New[string, []Node](cachedPages) // fails only for an invalid size
	return &Store{blobs: blobs, pages: pages}
}

// Archive is an immutable version of an archive.
type Archive struct {
	Root
	// Dir ends with a slash. Name is that of the root in it, or empty if nothing has been written.
	Dir, Name string
	// Total summarizes all messages.
	Total Node

	store *Store
}

// Empty returns an archive for a stream that starts at first.
func (s *Store) Empty(dir string, first uint64) *Archive {
	first = max(first, 1)
	return &Archive{Root: Root{Origin: first, First: first, Last: first - 1, MarksFrom: first}, Dir: dir, store: s}
}

// Open reads a root.
func (s *Store) Open(ctx context.Context, dir, name string) (*Archive, error) {
	a := &Archive{Dir: dir, Name: name, store: s}
	content, err := blob.ReadRange(ctx, s.blobs, dir+name, 0, -1)
	if err == nil {
		content, err = unseal(content)
	}
	if err == nil {
		err = json.Unmarshal(content, &a.Root)
	}
	if err != nil {
		return nil, &ReadError{dir + name, err}
	}
	a.Total = summarize(a.Nodes)
	return a, nil
}

// Newest returns the name of the newest root in a directory, or an empty string. A root is written after the objects that it
// refers to, so it is complete even if it was never committed.
func (s *Store) Newest(ctx context.Context, dir string) (name string, err error) {
	for info, err := range s.blobs.List(ctx, dir) {
		if err != nil {
			return "", err
		}
		if IsRoot(info.Name) {
			name = strings.TrimPrefix(info.Name, dir)
		}
	}
	return name, nil
}

// ReadError reports an object that is unavailable or damaged.
type ReadError struct {
	Object string
	Err    error
}

func (e *ReadError) Error() string {
	return fmt.Sprintf("cannot read the topic history in object %s: %v", e.Object, e.Err)
}

func (e *ReadError) Unwrap() error { return e.Err }

var readBuffers = sync.Pool{New: func() any { return new([]byte) }}

// content reads the block or the page that a node refers to.
func (a *Archive) content(ctx context.Context, n *Node) ([]byte, error) {
	if generation, _ := ParseName(n.Object); generation == 0 || n.Length < 0 || n.Length > maxContentBytes || len(n.Partitions) == 0 {
		return nil, fmt.Errorf("%w: invalid reference", ErrDamaged)
	}
	r, err := a.store.blobs.Get(ctx, a.Dir+n.Object, n.Offset, n.Length)
	if err != nil {
		return nil, err
	}
	defer func() { _ = r.Close() }()
	buffer := readBuffers.Get().(*[]byte)
	defer readBuffers.Put(buffer)
	*buffer = slices.Grow((*buffer)[:0], int(n.Length))[:n.Length]
	if _, err := io.ReadFull(r, *buffer); err != nil {
		return nil, fmt.Errorf("incomplete read: %v", err) //nolint:errorlint // callers take io.EOF for the end of their input
	}
	return unseal(*buffer)
}

func (a *Archive) children(ctx context.Context, n *Node) ([]Node, error) {
	name := a.Dir + n.Object
	nodes, ok := a.store.pages.Get(name)
	if !ok {
		content, err := a.content(ctx, n)
		if err == nil {
			err = json.Unmarshal(content, &nodes)
		}
		if err != nil {
			return nil, &ReadError{name, err}
		}
		a.store.pages.Add(name, nodes)
	}
	if slices.ContainsFunc(nodes, func(child Node) bool { return child.Level >= n.Level }) {
		return nil, &ReadError{name, ErrDamaged}
	}
	return nodes, nil
}

func (a *Archive) block(ctx context.Context, n *Node) (messages []Message, err error) {
	content, err := a.content(ctx, n)
	if err == nil {
		messages = make([]Message, 0, min(n.Partitions[0].Messages, maxBlockMessages))
		messages, err = decodeBlock(messages, content, n.Partitions[0].Partition)
	}
	if err != nil {
		return nil, &ReadError{a.Dir + n.Object, err}
	}
	return messages, nil
}

// walk visits nodes in order, and the children of those for which visit returns true.
func (a *Archive) walk(ctx context.Context, nodes []Node, visit func(*Node) (descend bool, err error)) error {
	for i := range nodes {
		descend, err := visit(&nodes[i])
		if err == nil && descend && nodes[i].Level > blockLevel {
			var children []Node
			if children, err = a.children(ctx, &nodes[i]); err == nil {
				err = a.walk(ctx, children, visit)
			}
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// Count returns the number of a partition's messages at or after a sequence.
func (a *Archive) Count(ctx context.Context, partition int, from uint64) (count uint64, err error) {
	err = a.walk(ctx, a.Nodes, func(n *Node) (bool, error) {
		switch e := n.Extent(partition); {
		case e.Last < from:
		case n.First >= from:
			count += e.Messages
		case n.Level > blockLevel:
			return true, nil
		default:
			messages, err := a.block(ctx, n)
			count += uint64(len(startingAt(messages, from)))
			return false, err
		}
		return false, nil
	})
	return count, err
}

// Find returns a partition's first message that precedes neither the sequence nor the time, or nil.
func (a *Archive) Find(ctx context.Context, partition int, from uint64, timeNanos int64) (found *Message, err error) {
	err = a.walk(ctx, a.Nodes, func(n *Node) (bool, error) {
		if n.Extent(partition).Last < max(from, 1) || n.LastTime < timeNanos || found != nil && found.Sequence <= max(n.First, from) {
			return false, nil
		}
		if n.Level > blockLevel {
			return true, nil
		}
		messages, err := a.block(ctx, n)
		i := slices.IndexFunc(messages, func(m Message) bool { return m.Sequence >= from && m.TimeNanos >= timeNanos })
		if i >= 0 && (found == nil || messages[i].Sequence < found.Sequence) {
			found = &messages[i]
		}
		return false, err
	})
	return found, err
}

// BytesAfter returns the stored size of the segments after a sequence.
func (a *Archive) BytesAfter(ctx context.Context, sequence uint64) (bytes int64, err error) {
	err = a.walk(ctx, a.Nodes, func(n *Node) (bool, error) {
		if n.First > sequence {
			bytes += n.Bytes
		}
		return n.First <= sequence && n.Last > sequence, nil
	})
	return bytes, err
}

// Segments lists the segments in order.
func (a *Archive) Segments(ctx context.Context) (segments []Node, err error) {
	err = a.walk(ctx, a.Nodes, func(n *Node) (bool, error) {
		if n.Level == segmentLevel {
			segments = append(segments, *n)
		}
		return n.Level > segmentLevel, nil
	})
	return segments, err
}

// objects lists the segments and the pages.
func (a *Archive) objects(ctx context.Context) (names []string, err error) {
	err = a.walk(ctx, a.Nodes, func(n *Node) (bool, error) {
		names = append(names, n.Object)
		return n.Level > segmentLevel, nil
	})
	return names, err
}

// Export passes every object except the root to put, after verifying its checksums.
func (a *Archive) Export(ctx context.Context, put PutFunc) error {
	return a.walk(ctx, a.Nodes, func(n *Node) (bool, error) {
		children, err := a.children(ctx, n)
		if err != nil {
			return false, err
		}
		content, err := blob.ReadRange(ctx, a.store.blobs, a.Dir+n.Object, 0, -1)
		damaged := func(part Node) bool {
			return part.Object == n.Object && (min(part.Offset, part.Length) < 0 || part.Length > int64(len(content))-part.Offset || !intact(content[part.Offset:][:part.Length]))
		}
		if err == nil && (damaged(*n) || slices.ContainsFunc(children, damaged)) {
			err = ErrDamaged
		}
		if err != nil {
			return false, &ReadError{a.Dir + n.Object, err}
		}
		return n.Level > segmentLevel, put(ctx, n.Object, content)
	})
}

// Garbage returns the full names of the objects that were written for this root or an earlier one, and are not part of it.
func (a *Archive) Garbage(ctx context.Context) (garbage []string, err error) {
	used, err := a.objects(ctx)
	if err != nil {
		return nil, err
	}
	slices.Sort(used)
	current, _ := ParseName(a.Name)
	for info, err := range a.store.blobs.List(ctx, a.Dir) {
		if err != nil {
			return nil, err
		}
		name := strings.TrimPrefix(info.Name, a.Dir)
		generation, _ := ParseName(name)
		if _, ok := slices.BinarySearch(used, name); !ok && name != a.Name && generation > 0 && generation <= current {
			garbage = append(garbage, info.Name)
		}
	}
	return garbage, nil
}
