package storecheck

import (
	"io"
	"os"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/weirstream/weir/platform/topics/embednats/filestore/blockfile"
)

// OldestBlock has the facts that show whether retention can have removed a stream's oldest block.
type OldestBlock struct {
	Block uint64 `json:"block"`
	Size  int64  `json:"size"`
	// Time is that of the last record that the block's sums cover, or else of the first one, in nanoseconds.
	Time int64 `json:"time"`
}

// DescribeOldest returns the zero value if the block cannot be read.
func (s Store) DescribeOldest(n uint64) OldestBlock {
	f, err := os.Open(s.blockPath(n))
	if err != nil {
		return OldestBlock{}
	}
	defer f.Close()
	head := make(blockfile.Record, blockfile.PrefixBytes)
	info, err := f.Stat()
	if _, readErr := io.ReadFull(f, head); err != nil || readErr != nil {
		return OldestBlock{}
	}
	return OldestBlock{n, info.Size(), max(head.Time(), blockfile.LoadLengthSums(s.blockPath(n)).LastTime)}
}

// hasLostOldest reports whether the oldest block of a topic is gone, although neither its limits nor the archiver nor a deletion
// of messages can have removed it since e was written.
func (s Store) hasLostOldest(e End, numbers []uint64) bool {
	o := e.Oldest
	if o.Block == 0 || !IsTopic(s.Name()) || len(numbers) == 0 || numbers[0] > e.Block {
		return false
	}
	size := func(n uint64) int64 {
		info, err := os.Stat(s.blockPath(n))
		if err != nil {
			return 0
		}
		return info.Size()
	}
	c, valid := s.Config()
	if size(o.Block) > 0 || !valid || c.Discard != server.DiscardOld || c.MaxMsgs >= 0 || c.MaxAge > 0 && time.Since(time.Unix(0, o.Time)) >= c.MaxAge {
		return false
	}
	total := o.Size
	for _, n := range numbers {
		total += size(n)
	}
	if c.MaxBytes >= 0 && (total >= c.MaxBytes || numbers[0] > o.Block+1) {
		return false
	}
	newest, err := s.scanBlock(numbers[len(numbers)-1])
	return err == nil && !newest.tombstones
}
