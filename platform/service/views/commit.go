package views

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/weirstream/weir/abi/key"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/store/state"
)

// maxCommitBytes bounds the changes between two positions. Subscribers receive a new snapshot instead of larger ones.
const maxCommitBytes = 32 << 20

var errCommitTooLarge = errors.New("too many changes")

// position identifies the rows of a view at one moment.
type position struct {
	definition string
	checkpoint uint64
	// clock is the time by which rows have expired, in microseconds. It is 0 for a view without a TTL.
	clock int64
}

func (p position) String() string {
	return p.definition + "." + strconv.FormatUint(p.checkpoint, 10) + "." + strconv.FormatInt(p.clock, 10)
}

// parseCursor splits a cursor into its position and the fingerprint of its keys.
func parseCursor(cursor string) (p position, keys string, err error) {
	if parts := strings.Split(cursor, "."); len(parts) == 4 {
		checkpoint, badCheckpoint := strconv.ParseUint(parts[1], 10, 64)
		clock, badClock := strconv.ParseInt(parts[2], 10, 64)
		if badCheckpoint == nil && badClock == nil {
			return position{parts[0], checkpoint, clock}, parts[3], nil
		}
	}
	return p, "", fmt.Errorf("invalid cursor %.80q", cursor)
}

// savepointBit marks the position of a savepoint.
const savepointBit = 1 << 63

// moment is a version with the time by which its rows have expired.
type moment struct {
	*Version
	clock int64
}

func (m moment) position() position {
	p := position{definition: m.id, checkpoint: m.Checkpoint.Checkpoint}
	if m.savepoint { // it can come from another pipeline, so its checkpoint ID does not identify its rows
		p.checkpoint = binary.BigEndian.Uint64(m.manifest[:]) | savepointBit
	}
	if m.TTLMs > 0 {
		p.clock = m.clock
	}
	return p
}

// change is the change of the rows of one key. Subscribers share it and must not modify it.
type change struct {
	key []byte
	// value is the stored value after the change, or nil if the key has no rows.
	value []byte
	hash  uint64
	rows  []row
}

// row is an element of a changelog that is repeated count times.
type row struct {
	kind   batch.Kind
	object string
	count  int64
}

func compareChanges(a, b change) int {
	return cmp.Or(cmp.Compare(a.hash, b.hash), bytes.Compare(a.key, b.key))
}

// encode encodes the difference between two stored values of a key. The result has no rows if there is none.
func (d *definition) encode(hash uint64, by, before, after []byte) (c change, err error) {
	err = d.Diff(before, after, func(kind batch.Kind, rest []byte, count int64) error {
		object, err := d.object(by, rest)
		c.rows = append(c.rows, row{kind, object, count})
		return err
	})
	if len(c.rows) > 0 {
		c.hash, c.key, c.value = hash, bytes.Clone(by), bytes.Clone(after)
	}
	return c, err
}

// overheadBytes approximates the memory of a commit, a change or a row, without its contents.
const overheadBytes = 96

func (c *change) size() int {
	n := overheadBytes + len(c.key) + len(c.value)
	for _, r := range c.rows {
		n += overheadBytes + len(r.object)
	}
	return n
}

// commit contains the changes between two positions, sorted by compareChanges. It is immutable.
type commit struct {
	from, to position
	changes  []change
	bytes    int
}

// diff computes the changes between two moments of one definition.
func diff(ctx context.Context, from, to moment) (*commit, error) {
	c := &commit{from: from.position(), to: to.position(), bytes: overheadBytes}
	err := compare(ctx, from, to, func(hash uint64, by, before, after []byte) error {
		next, err := to.encode(hash, by, before, after)
		if err != nil || len(next.rows) == 0 {
			return err
		}
		if c.bytes += next.size(); c.bytes > maxCommitBytes {
			return errCommitTooLarge
		}
		c.changes = append(c.changes, next)
		return nil
	})
	if c.from.clock != c.to.clock {
		slices.SortFunc(c.changes, compareChanges)
		c.changes = slices.CompactFunc(c.changes, func(a, b change) bool { return compareChanges(a, b) == 0 })
	}
	return c, err
}

// compare visits the keys that can differ between two moments, with both of their values. It reads only the keys that were
// written in between. If the clocks differ, it then scans for expired keys, and can visit a key again.
func compare(ctx context.Context, from, to moment, visit func(hash uint64, by, before, after []byte) error) error {
	read := func(hash uint64, by []byte) error {
		before, err := from.Get(ctx, by, from.clock)
		if err != nil {
			return err
		}
		after, err := to.Get(ctx, by, to.clock)
		if err != nil {
			return err
		}
		return visit(hash, by, before, after)
	}
	if err := to.table.ChangedKeys(ctx, from.table, read); err != nil || from.position().clock == to.position().clock {
		return err
	}
	return to.table.Range(ctx, 0, math.MaxUint64, func(e state.Entry) error {
		if expired(&e, from.clock) == expired(&e, to.clock) {
			return nil
		}
		return read(e.Hash, e.Key)
	})
}

// appendKeys appends the changes of some keys.
func (c *commit) appendKeys(dst []change, keys [][]byte) []change {
	for _, by := range keys {
		if i, found := slices.BinarySearchFunc(c.changes, change{hash: key.Hash(by), key: by}, compareChanges); found {
			dst = append(dst, c.changes[i])
		}
	}
	return dst
}

// below returns the changes of the keys whose hashes are less than end.
func (c *commit) below(end uint64) []change {
	n, _ := slices.BinarySearchFunc(c.changes, end, func(c change, end uint64) int { return cmp.Compare(c.hash, end) })
	return c.changes[:n:n]
}
