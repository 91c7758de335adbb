package query

import (
	"bytes"
	"fmt"
	"sync"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator/support/ordering"
	"github.com/weirstream/weir/platform/record/batch"
)

// Cutoff describes a batch query that returns the first rows of an undeclared topic. If the result is full, a record that
// does not sort before its last row is not required, and therefore need not fit the inferred columns.
type Cutoff struct {
	Rows    int64  `json:"rows"`    // the size of a full result
	Columns string `json:"columns"` // the schema of the source
	// SourceOrder and ResultOrder are the same order, which can be empty, by the columns of the source and of the result.
	SourceOrder []ordering.By `json:"source_order,omitempty"`
	ResultOrder []ordering.By `json:"result_order,omitempty"`
}

// cutoffCheck compares the records that a query has skipped with its result. A nil cutoffCheck lets it skip none.
type cutoffCheck struct {
	*Cutoff

	mu       sync.Mutex
	decoder  *fieldDecoder // nil without an order
	order    *ordering.Order
	rows     int64
	lastKey  []byte // the greatest sort key in the result
	firstKey []byte // the least sort key of a skipped record
	failure  error  // for that record
}

func newCutoffCheck(c *Cutoff) (*cutoffCheck, error) {
	check := &cutoffCheck{Cutoff: c}
	if len(c.SourceOrder) == 0 {
		return check, nil
	}
	columns, err := schema.Parse(c.Columns)
	if err != nil {
		return nil, fmt.Errorf("read the columns of the source: %w", err)
	}
	var names []string
	for _, by := range c.SourceOrder {
		names = append(names, by.Column)
	}
	if check.decoder, err = newFieldDecoder(columns, names); err != nil {
		return nil, fmt.Errorf("decode the columns of ORDER BY: %w", err)
	}
	check.order, err = ordering.New(c.SourceOrder, check.decoder.row.Schema())
	return check, err
}

// skip records the failure that a record causes if the result requires it. It reports false if the record has no sort key.
func (c *cutoffCheck) skip(record []byte, failure error) bool {
	if c == nil {
		return false
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	var key []byte
	if c.decoder != nil {
		b := c.decoder.decode(record)
		if b == nil {
			return false
		}
		defer b.Release()
		key = c.order.Append(nil, b.Columns, 0)
	}
	if c.failure == nil || bytes.Compare(key, c.firstKey) < 0 {
		c.firstKey, c.failure = key, failure
	}
	return true
}

// observe records rows of the result.
func (c *cutoffCheck) observe(b *batch.Batch) error {
	if c == nil {
		return nil
	}
	order, err := ordering.New(c.ResultOrder, b.Schema)
	if err != nil {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.rows += int64(b.Len())
	var key []byte
	for i := range b.Len() {
		if key = order.Append(key[:0], b.Columns, b.Row(i)); bytes.Compare(key, c.lastKey) > 0 {
			key, c.lastKey = c.lastKey, key
		}
	}
	return nil
}

// verdict returns an error if the complete result could have contained a skipped record.
func (c *cutoffCheck) verdict() error {
	if c == nil {
		return nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.rows < c.Rows || bytes.Compare(c.firstKey, c.lastKey) < 0 {
		return c.failure
	}
	return nil
}
