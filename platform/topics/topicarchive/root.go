// Package topicarchive stores the older messages of a stream in the object store; see ADR 186.
//
// An archive is a tree of immutable objects in one directory. A segment contains a range of sequences as compressed blocks,
// followed by a page that lists them. Higher pages list segments or other pages, and a root lists the top nodes. A change
// writes a new root, so its cost is logarithmic in the size of the archive. The package does not decide which root is current.
package topicarchive

import (
	"cmp"
	"crypto/rand"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// AllPartitions selects the messages of every partition.
const AllPartitions = -1

// The lowest levels of the tree.
const (
	blockLevel = iota
	segmentLevel
)

// Node refers to a block or a page, and summarizes the messages below it.
type Node struct {
	Level  int    `json:"level,omitempty"`
	Object string `json:"object,omitempty"`
	Offset int64  `json:"offset,omitempty"`
	Length int64  `json:"length"`

	First      uint64   `json:"first"`
	Last       uint64   `json:"last"`
	LastTime   int64    `json:"last_time"`
	Bytes      int64    `json:"bytes"`      // of the compressed blocks
	Partitions []Extent `json:"partitions"` // sorted
}

// Extent summarizes the messages of a partition.
type Extent struct {
	Partition int    `json:"p"`
	Messages  uint64 `json:"n"`
	Last      uint64 `json:"last"`
}

func (n *Node) search(partition int) (int, bool) {
	return slices.BinarySearchFunc(n.Partitions, partition, func(e Extent, p int) int { return cmp.Compare(e.Partition, p) })
}

// Extent returns the summary of a partition, or of AllPartitions.
func (n *Node) Extent(partition int) (e Extent) {
	if i, ok := n.search(partition); ok {
		return n.Partitions[i]
	}
	if partition == AllPartitions {
		for _, p := range n.Partitions {
			e.Messages += p.Messages
		}
		e.Last = n.Last
	}
	return e
}

// summarize returns the parent of nodes, without its location.
func summarize(nodes []Node) (sum Node) {
	for _, n := range nodes {
		sum.Level, sum.First, sum.Bytes = n.Level+1, min(cmp.Or(sum.First, n.First), n.First), sum.Bytes+n.Bytes
		if n.Last > sum.Last {
			sum.Last, sum.LastTime = n.Last, n.LastTime
		}
		for _, e := range n.Partitions {
			if i, ok := sum.search(e.Partition); ok {
				sum.Partitions[i].Messages += e.Messages
				sum.Partitions[i].Last = e.Last
			} else {
				sum.Partitions = slices.Insert(sum.Partitions, i, e)
			}
		}
	}
	return sum
}

// Range is an inclusive range of sequences.
type Range struct {
	From uint64 `json:"from"`
	To   uint64 `json:"to"`
}

// Mark describes the last archived message of an exactly-once writer. It outlives the message.
type Mark struct {
	Sequence  uint64 `json:"sequence"`
	TimeNanos int64  `json:"time"`
	Value     string `json:"value"`
}

// Root is the content of one version of an archive.
type Root struct {
	// Origin is the first sequence that was archived. The archive now covers First to Last, and the stream has the rest.
	Origin   uint64 `json:"origin"`
	First    uint64 `json:"first"`
	Last     uint64 `json:"last"`
	LastTime int64  `json:"last_time"`
	Nodes    []Node `json:"nodes"`

	// Lost lists the ranges that disappeared from the stream before they were copied.
	Lost []Range `json:"lost,omitempty"`
	// Deleted counts the lost sequences, and the gaps in an exported stream.
	Deleted uint64 `json:"deleted,omitempty"`
	// Expired is the last sequence of each partition that retention has removed.
	Expired map[int]uint64 `json:"expired,omitempty"`

	// Marks contains, by subject, the writers that have a message at or after MarksFrom.
	Marks     map[string]Mark `json:"marks,omitempty"`
	MarksFrom uint64          `json:"marks_from"`

	Compaction Compaction `json:"compaction,omitzero"`
}

// Compaction is the result of the last compaction by key.
type Compaction struct {
	// Through is the sequence up to which each key has at most one record.
	Through uint64 `json:"through"`
	// Horizon is the last sequence of each partition at which a tombstone was removed.
	Horizon map[int]uint64 `json:"horizon,omitempty"`
	// Replaced is the same for records that a later one has replaced.
	Replaced map[int]uint64 `json:"replaced,omitempty"`
	// OldestTombstone is the time of the oldest remaining tombstone, or 0.
	OldestTombstone int64 `json:"oldest_tombstone,omitempty"`
}

func (r Root) clone() Root {
	r.Nodes, r.Lost = slices.Clone(r.Nodes), slices.Clone(r.Lost)
	r.Expired, r.Marks = maps.Collect(maps.All(r.Expired)), maps.Collect(maps.All(r.Marks))
	r.Compaction.Horizon = maps.Collect(maps.All(r.Compaction.Horizon))
	r.Compaction.Replaced = maps.Collect(maps.All(r.Compaction.Replaced))
	return r
}

// Cause is the reason why messages are missing.
type Cause int

// The results of Root.Missing.
const (
	NothingMissing Cause = iota
	Expired
	Lost
	TombstonesRemoved
)

// Missing returns what a partition's reader misses if it advances over unread. base is Compaction.Through at the time when
// the reader started: it has never seen the records that the tombstones up to there deleted.
func (r *Root) Missing(partition int, unread Range, base uint64) (Range, Cause) {
	if unread.From > min(unread.To, r.Last) {
		return Range{}, NothingMissing
	}
	if max(highest(r.Expired, partition), r.Origin-1) >= unread.From {
		return Range{unread.From, r.First - 1}, Expired
	}
	if horizon := highest(r.Compaction.Horizon, partition); horizon >= unread.From && horizon > base {
		return Range{unread.From, horizon}, TombstonesRemoved
	}
	for _, lost := range r.Lost {
		if lost.From <= unread.To && lost.To >= unread.From {
			return Range{max(lost.From, unread.From), lost.To}, Lost
		}
	}
	return Range{}, NothingMissing
}

func highest(byPartition map[int]uint64, partition int) (sequence uint64) {
	if partition != AllPartitions {
		return byPartition[partition]
	}
	for _, s := range byPartition {
		sequence = max(sequence, s)
	}
	return sequence
}

// The suffixes of object names.
const (
	rootSuffix    = ".root"
	pageSuffix    = ".page"
	segmentSuffix = ".segment"
)

func objectName(generation, last uint64, suffix string) string {
	return fmt.Sprintf("%012x-%x-%s%s", generation, last, strings.ToLower(rand.Text()[:12]), suffix)
}

// ParseName returns the generation of the root for which an object was written, and the last sequence that it covers. Both
// are 0 for any other name.
func ParseName(name string) (generation, last uint64) {
	parts := strings.SplitN(name, "-", 3)
	if len(parts) < 3 || len(parts[0]) != 12 || strings.Contains(name, "/") {
		return 0, 0
	}
	generation, _ = strconv.ParseUint(parts[0], 16, 64)
	last, _ = strconv.ParseUint(parts[1], 16, 64)
	return generation, last
}

// IsRoot reports whether an object is a root.
func IsRoot(name string) bool { return strings.HasSuffix(name, rootSuffix) }
