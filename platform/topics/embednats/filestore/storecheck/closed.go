package storecheck

import (
	"bytes"
	"cmp"
	"errors"
	"io/fs"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/weirstream/weir/platform/base/durable"
	"github.com/weirstream/weir/platform/topics/embednats/filestore/blockfile"
	"github.com/weirstream/weir/platform/topics/embednats/filestore/streamindex"
)

// gapsFile marks a store whose blocks are known not to be consecutive, because of a power failure or a repair.
const gapsFile = "weir-gaps"

// Closed checks a store that NATS has not opened. Its methods return a *Damage, or an error of the process.
type Closed struct {
	Store Store
	// Listing is nil unless the last shutdown was graceful.
	Listing *Listing
	// Unsynced is how long before the store's last write a power failure can have lost another one.
	Unsynced time.Duration
	// End is zero unless a single server has crashed. All earlier blocks have been synced.
	End End
	// Replica means that NATS writes the messages since the last Raft snapshot again at each start, with their original times.
	Replica bool
	// Rebuilds is set by CheckRecords if NATS will rebuild the index.
	Rebuilds bool
}

// CheckFiles checks that all files exist and are readable. It must run before the index is restored.
func (c *Closed) CheckFiles() error {
	s := c.Store
	if err := s.walk(s.checkFile); err != nil {
		return classify(err)
	}
	index, _ := streamindex.LoadIndex(string(s))
	blocks, err := s.blocks()
	if err != nil {
		return err
	}
	if c.Listing.appliesTo(index, blocks) {
		return classify(s.compare(c.Listing.Files))
	}
	if c.Listing = nil; len(index.Blocks) == 0 || !s.IsStream() {
		return nil
	}
	// NATS creates a block before it removes the last one, except when it rolls back a replica. Retention or the archiver can have
	// removed the first blocks since the index was written.
	config, _ := s.Config()
	first, last := index.Blocks[0], index.Blocks[len(index.Blocks)-1]
	switch {
	case config.Replicas == 1 && last.First <= last.Last && (blocks == nil || blocks[len(blocks)-1] < last.Number):
		return damagef("%s is missing", s.blockPath(last.Number))
	case IsTopic(s.Name()) && KeepsAll(&config) && first != last && first.First <= first.Last && blocks != nil && blocks[0] > first.Number:
		return damagef("%s is missing", s.blockPath(first.Number))
	}
	return nil
}

// KeepsAll reports whether a stream's first message is removed only on request.
func KeepsAll(c *server.StreamConfig) bool {
	return c.Discard == server.DiscardOld && c.MaxAge == 0 && c.MaxBytes < 0 && c.MaxMsgs < 0
}

func (s Store) checkFile(name string, entry fs.DirEntry) error {
	if entry.IsDir() || strings.HasPrefix(name, "weir-") || strings.HasPrefix(entry.Name(), consumerCopy) {
		return nil
	}
	if !isSnapshot(name) {
		f, err := os.Open(s.path(name))
		if err != nil {
			return err
		}
		return f.Close()
	}
	content, err := os.ReadFile(s.path(name))
	if err != nil {
		return err
	}
	h, end := blockfile.NewHash(s.Name()), max(len(content)-blockfile.ChecksumBytes, 0)
	if h.Write(content[:end]); !bytes.Equal(h.Sum(nil), content[end:]) {
		return damagef("%s is corrupt", s.path(name))
	}
	return nil
}

// CheckRecords verifies the blocks that NATS may read when it opens the store, and the blocks changed since it wrote its index.
func (c *Closed) CheckRecords() error {
	if noted := c.Store.Noted(); noted != nil && noted.End != nil {
		c.End = *noted.End
	}
	err := c.checkRecords()
	if d, ok := errors.AsType[*Damage](err); ok && c.End.Block > 0 && c.Store.Noted() == nil { // the next start lacks EndsFile
		d.End = &c.End
		return cmp.Or(c.Store.Note(d), err)
	}
	return err
}

func (c *Closed) checkRecords() error {
	s := c.Store
	numbers, err := s.blocks()
	if err != nil {
		return classify(err)
	}
	index, _ := streamindex.LoadIndex(string(s))
	noted := s.Noted()
	c.Rebuilds = !s.isCurrent(index, numbers)
	all := noted != nil || c.Rebuilds
	if !all {
		numbers = s.changedBlocks(numbers)
	}
	var blocks []block
	var runs []Range
	var end int64
	for _, n := range numbers {
		b, err := s.scanBlock(n)
		if err != nil {
			return err
		}
		blocks, runs, end = append(blocks, b), append(runs, b.runs...), max(end, b.lastTime)
	}
	synced := end - int64(c.Unsynced)
	if c.Replica {
		c.redate(blocks, end)
	}
	if err := c.checkHoles(blocks, synced); err != nil {
		return err
	}
	if noted != nil {
		lacks := func(n uint64) bool { return Range{n, n}.without(runs) != nil }
		if noted.Missing.From > 0 && noted.Missing.without(runs) != nil || slices.ContainsFunc(noted.Removed, lacks) || noted.End != nil && s.CheckEnd(*noted.End) != nil {
			return noted
		}
		if err := remove(s.path(noteFile)); err != nil { // the files have been restored
			return err
		}
	}
	if all && c.Listing == nil && IsTopic(s.Name()) && !s.exists(gapsFile) && !slices.ContainsFunc(blocks, func(b block) bool { return b.tombstones }) {
		return c.checkGaps(blocks, index, synced)
	}
	return nil
}

// redate gives the blocks that were written shortly before the last write the time of the newest message.
func (c *Closed) redate(blocks []block, end int64) {
	written, last := make([]time.Time, len(blocks)), time.Time{}
	for i, b := range blocks {
		if info, err := os.Stat(c.Store.blockPath(b.number)); err == nil {
			if written[i] = info.ModTime(); written[i].After(last) {
				last = written[i]
			}
		}
	}
	for i := range blocks {
		if b := &blocks[i]; b.runs != nil && last.Sub(written[i]) <= c.Unsynced {
			b.firstTime = end
			for j := range b.holes {
				b.holes[j].resumed = end
			}
		}
	}
}

// isCurrent reports whether NATS accepts an index. Otherwise, it reads all blocks and cuts each at its first bad record.
func (s Store) isCurrent(index streamindex.Stored, numbers []uint64) bool {
	if len(numbers) == 0 || len(index.Blocks) == 0 || index.Blocks[len(index.Blocks)-1].Number != numbers[len(numbers)-1] {
		return false
	}
	for _, b := range index.Blocks {
		if _, found := slices.BinarySearch(numbers, b.Number); !found && b.First <= b.Last {
			return false
		}
	}
	checksum, err := blockfile.LastChecksum(s.blockPath(numbers[len(numbers)-1]))
	return err == nil && checksum == index.LastChecksum
}

// changedBlocks returns the last block, and the blocks that are not older than the index.
func (s Store) changedBlocks(numbers []uint64) []uint64 {
	index, err := os.Stat(s.path(indexFile))
	if err != nil {
		return numbers
	}
	last := numbers[len(numbers)-1]
	return slices.DeleteFunc(numbers, func(n uint64) bool {
		info, err := os.Stat(s.blockPath(n))
		return err == nil && n != last && info.ModTime().Before(index.ModTime())
	})
}

// checkHoles accepts what a crash can have torn, which is followed only by messages that were stored after synced.
func (c *Closed) checkHoles(blocks []block, synced int64) error {
	var resumed int64
	var damage error
	for _, b := range slices.Backward(blocks) {
		for _, h := range slices.Backward(b.holes) {
			if next := cmp.Or(h.resumed, resumed); !h.torn || c.Listing != nil || b.number < c.End.Block || next != 0 && next < synced {
				damage = c.Store.holeDamage(b, h)
			}
		}
		resumed = cmp.Or(b.firstTime, resumed)
	}
	return damage
}

// checkGaps checks that the blocks of a topic without deleted messages continue each other.
func (c *Closed) checkGaps(blocks []block, index streamindex.Stored, synced int64) error {
	s, torn, previous := c.Store, false, -1
	for i, b := range blocks {
		if b.runs == nil {
			continue
		}
		if previous >= 0 {
			before := blocks[previous]
			gap := Range{before.last() + 1, b.runs[0].From - 1}
			known := index.Last > gap.To && !slices.ContainsFunc(index.Blocks, func(x streamindex.StoredBlock) bool { return x.First <= gap.To && x.Last >= gap.From })
			switch {
			case gap.From > gap.To || known:
			case b.number-before.number > uint64(i-previous):
				return damagef("a file between %s and %s is missing, with %s", s.blockPath(before.number), s.blockPath(b.number), gap)
			case b.firstTime < synced || b.number <= c.End.Block:
				return damagef("%s is truncated before %s", s.blockPath(blocks[i-1].number), gap)
			default:
				torn = true
			}
		}
		if previous = i; len(b.holes) > 0 && i < len(blocks)-1 { // NATS cuts the block there
			torn = true
		}
	}
	if torn {
		return s.allowGaps()
	}
	return nil
}

func (s Store) allowGaps() error {
	return durable.Replace(s.path(gapsFile), strings.NewReader(""), 0o600)
}

// HasRecords reports whether any block is not empty.
func (s Store) HasRecords() bool {
	numbers, err := s.blocks()
	return err != nil || slices.ContainsFunc(numbers, func(n uint64) bool {
		info, err := os.Stat(s.blockPath(n))
		return err != nil || info.Size() > 0
	})
}
