package file

import (
	"encoding/binary"
	"iter"
	"slices"
	"sync"
)

// extent describes the part of a file that a lane has read.
type extent struct {
	Size     int64  `json:"size"`
	Modified int64  `json:"modified"`           // in nanoseconds
	Head     uint64 `json:"head,omitempty"`     // see prefixHashes; 0 if the file has no rows
	Metadata uint32 `json:"metadata,omitempty"` // see localMetadata and remoteMetadata
	Checksum uint32 `json:"checksum,omitempty"` // the CRC-32C of a local file
	Identity uint32 `json:"identity,omitempty"` // see identityOf

	Compressed bool `json:"compressed,omitempty"`
	Appendable bool `json:"appendable,omitempty"` // reading can continue at Size
}

// The sizes of extents that describe no file.
const (
	vacated   = -1 // the file has moved, so the next file with that name is new
	forgotten = -2 // the entry removes the name from the ledger
)

// unexamined reports whether a file was read without recording its contents.
func (e extent) unexamined() bool { return e.Size >= 0 && e == extent{Size: e.Size} }

// A log of extents is a sequence of little-endian entries. A later entry replaces an earlier one with the same digest.
//
//	| digest of the name (8) | size (8) | modified (8) | head (8) | metadata (4) | checksum (4) | identity (4) | flags (1) |
const entryBytes = nameBytes + 37

const (
	compressedFlag = 1 << iota
	appendableFlag
)

func appendEntry(log []byte, digest uint64, e extent) []byte {
	for _, v := range []uint64{digest, uint64(e.Size), uint64(e.Modified), e.Head} {
		log = binary.LittleEndian.AppendUint64(log, v)
	}
	for _, v := range []uint32{e.Metadata, e.Checksum, e.Identity} {
		log = binary.LittleEndian.AppendUint32(log, v)
	}
	var flags byte
	if e.Compressed {
		flags |= compressedFlag
	}
	if e.Appendable {
		flags |= appendableFlag
	}
	return append(log, flags)
}

func entries(log []byte) iter.Seq2[uint64, extent] {
	return func(yield func(uint64, extent) bool) {
		for b := range slices.Chunk(log, entryBytes) {
			word := binary.LittleEndian.Uint32
			if !yield(digestAt(b, 0), extent{int64(digestAt(b, 8)), int64(digestAt(b, 16)), digestAt(b, 24),
				word(b[32:]), word(b[36:]), word(b[40:]), b[44]&compressedFlag != 0, b[44]&appendableFlag != 0}) {
				return
			}
		}
	}
}

// latestEntries returns the current extent of each digest in a log.
func latestEntries(log []byte) map[uint64]extent {
	latest := make(map[uint64]extent, len(log)/entryBytes)
	for digest, e := range entries(log) {
		if latest[digest] = e; e.Size == forgotten {
			delete(latest, digest)
		}
	}
	return latest
}

// ledger has the extents of the files that a lane has read, by the digests of their names. Only the lane changes them, but
// checkpoints and the other lanes read them concurrently.
type ledger struct {
	mu      sync.Mutex
	extents map[uint64]extent
	heads   map[uint64]int32    // counts the extents with each Head
	lengths [headBytes + 1]bool // of these heads
	open    []original          // the files that are being read
	log     []byte
	removed int // the number of entries that compaction has removed from log
}

func newLedger() *ledger { return &ledger{extents: map[uint64]extent{}, heads: map[uint64]int32{}} }

func (g *ledger) get(digest uint64) (_ extent, known bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	e, known := g.extents[digest]
	return e, known
}

func (g *ledger) set(digest uint64, e extent) {
	g.mu.Lock()
	defer g.mu.Unlock()
	earlier, known := g.extents[digest]
	if known && earlier == e {
		return
	}
	if g.heads[earlier.Head]--; g.heads[earlier.Head] <= 0 {
		delete(g.heads, earlier.Head)
	}
	if e.Head != 0 {
		g.heads[e.Head]++
		g.lengths[min(headLength(e.Head), headBytes)] = true
	}
	if g.extents[digest], g.log = e, appendEntry(g.log, digest, e); e.Size == forgotten {
		delete(g.extents, digest)
	}
}

func (g *ledger) setOpen(files []openFile) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.open = g.open[:0]
	for _, f := range files {
		g.open = append(g.open, original{f.Extent, f.Name, digestOf(f.Name)})
	}
}

// size returns the number of files, and the number of entries that were ever logged.
func (g *ledger) size() (files, logged int) {
	g.mu.Lock()
	defer g.mu.Unlock()
	return len(g.extents), g.removed + len(g.log)/entryBytes
}

// hasPrefixOf reports whether the head of a file that was read, or is being read, is a prefix of a text.
func (g *ledger) hasPrefixOf(text []byte) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	for head := range prefixHashes(text) {
		if g.lengths[headLength(head)] && g.heads[head] > 0 {
			return true
		}
	}
	return slices.ContainsFunc(g.open, func(o original) bool { return hasHead(text, o.Head) })
}

// copyTo adds the files that were read, or are being read, to a map.
func (g *ledger) copyTo(files map[uint64]extent) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for digest, e := range g.extents {
		files[digest] = e
	}
	for _, o := range g.open {
		files[o.digest] = o.extent
	}
}

// logUpTo returns the log as it was when a number of entries had been logged. That number must not decrease between calls,
// because the entries that others replace are eventually removed.
func (g *ledger) logUpTo(logged int) (_ []byte, ok bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	n := logged - g.removed
	if n < 0 || n*entryBytes > len(g.log) {
		return nil, false
	}
	log, rest := g.log[:n*entryBytes], g.log[n*entryBytes:]
	if files := len(g.extents); n <= files+files/4 {
		return log, true
	}
	latest := latestEntries(log)
	compact := make([]byte, 0, len(latest)*entryBytes+len(rest))
	for digest := range entries(log) {
		if e, exists := latest[digest]; exists {
			compact = appendEntry(compact, digest, e)
			delete(latest, digest)
		}
	}
	g.log, g.removed = append(compact, rest...), logged-len(compact)/entryBytes
	return compact, true
}
