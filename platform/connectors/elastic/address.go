package elastic

import (
	"fmt"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/batch"
)

// addresser derives the index name and the document ID of a row. The server rejects an entire bulk request if one of
// them is invalid.
type addresser struct {
	index *pattern
	key   identity // has no columns if each row is a new document
	name  []byte
}

func newAddresser(cfg *SinkConfig, rows *schema.Schema) (addresser, error) {
	index, err := parsePattern(cfg.Index, rows)
	if err != nil {
		return addresser{}, err
	}
	a := addresser{index: index, key: identity{names: cfg.Key, between: cfg.Between}}
	for _, name := range cfg.Key {
		at := rows.Index(name)
		if at < 0 {
			return a, fmt.Errorf("key column %s not found among the columns %s", name, rows)
		}
		a.key.columns = append(a.key.columns, at)
	}
	return a, nil
}

// address returns the index name and the document ID, which are valid until the next call. Each is nil if it does not
// depend on the row.
func (a *addresser) address(b *batch.Batch, row int) (index, id []byte, err error) {
	if !a.index.fixed() {
		if a.name, err = a.index.append(a.name[:0], b.Columns, row); err != nil {
			return nil, nil, err
		}
		if err := validateIndexName(a.name); err != nil {
			return nil, nil, err
		}
		index = a.name
	}
	if len(a.key.columns) > 0 {
		id, err = a.key.of(b.Columns, row)
	}
	return index, id, err
}

// newValidator returns a function that rejects the rows without a valid address. It has its own buffers.
func (a *addresser) newValidator() func(*batch.Batch, int) error {
	own := *a
	own.name, own.key.room = nil, nil
	return func(b *batch.Batch, row int) error {
		_, _, err := own.address(b, row)
		return err
	}
}
