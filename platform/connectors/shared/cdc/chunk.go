package cdc

import (
	"fmt"

	"github.com/weirstream/weir/platform/connectors/shared/database"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
)

// The size of a chunk follows the size of the rows in the previous one.
const (
	firstChunkRows   = 1000
	maxChunkFetches  = 8
	targetChunkBytes = 8 << 20
	maxChunkBytes    = 4 * targetChunkBytes
)

// Chunk is a range of a table in key order, from one snapshot.
type Chunk struct {
	// After is the key that precedes the range, or nil. Limit is the number of rows to query.
	After []string
	Limit int
	// AwaitCommits is set if the snapshot must contain all transactions that have been read from the log. A commit is logged
	// before it becomes visible.
	AwaitCommits bool

	Rows *database.RowReader
	// OnRow can be nil. It receives each row, and the reason if the row is rejected.
	OnRow func(values [][]byte, err error)
	// Reached is set together with the rows. It reports whether the log has been read up to the time of the snapshot.
	Reached func() bool

	fetchRows   int
	time        int64
	rows, bytes int
	key         database.LastKey
	open        chunkPart
	parts       []chunkPart
}

// chunkPart is the part of a chunk that fits into a fetch.
type chunkPart struct {
	connector.Fetch
	rows int
	key  []string // of the last row
}

// Add appends a row, whose position consists of the values at the indexes in key. It reports whether the chunk has room for more.
func (c *Chunk) Add(values [][]byte, key []int) bool {
	p := &c.open
	c.rows, p.rows = c.rows+1, p.rows+1
	for _, v := range values {
		c.bytes, p.Bytes = c.bytes+len(v), p.Bytes+len(v)
	}
	if key != nil {
		c.key.Note(values, key)
	}
	err := c.Rows.Row(values)
	if c.OnRow != nil {
		c.OnRow(values, err)
	}
	if err == nil {
		c.Rows.EndReadChange(c.time, 0, 0, batch.Insert)
	} else {
		p.Rejected = append(p.Rejected, c.Rows.Reject(values, uint64(c.time)+uint64(c.rows), fmt.Sprintf("%s, row with key %s", c.Rows.Origin, c.key.Texts()), err))
	}
	if p.rows >= c.fetchRows || c.Rows.Full(&p.Fetch) {
		c.seal()
	}
	return c.last()
}

func (c *Chunk) seal() {
	if c.open.rows == 0 {
		return
	}
	c.open.Batch, c.open.key = c.Rows.Finish(c.Rows.Origin, 0), c.key.Texts()
	c.parts, c.open = append(c.parts, c.open), chunkPart{}
}

// last reports whether the table has no further rows.
func (c *Chunk) last() bool { return c.rows < c.Limit && c.bytes < maxChunkBytes }

func (c *Chunk) nextLimit() int { return max(1, targetChunkBytes/(c.bytes/max(c.rows, 1)+1)) }
