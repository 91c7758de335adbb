package parquet

import (
	"encoding/json"
	"fmt"

	pqformat "github.com/parquet-go/parquet-go/format"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/format/typed"
	"github.com/weirstream/weir/platform/record/sqltype"
)

// rangeIndex is a pandas index of evenly spaced integers. pandas stores it in the file's metadata instead of a column.
type rangeIndex struct {
	Kind, Name        string
	Start, Stop, Step int64
}

// rangeIndexOf returns the named range index of a file, or nil.
func rangeIndexOf(file *pqformat.FileMetaData) *rangeIndex {
	for _, entry := range file.KeyValueMetadata {
		var pandas struct {
			Index [1]rangeIndex `json:"index_columns"`
		}
		if entry.Key != "pandas" || json.Unmarshal([]byte(entry.Value), &pandas) != nil {
			continue
		}
		// Filtering or splitting a table retains its metadata. Like PyArrow, ignore a range of the wrong length.
		if i := &pandas.Index[0]; i.Kind == "range" && i.Name != "" && i.Step != 0 && i.length() == file.NumRows {
			return i
		}
	}
	return nil
}

func (i *rangeIndex) length() int64 {
	n := (i.Stop - i.Start) / i.Step
	if i.Start+n*i.Step != i.Stop {
		n++
	}
	return n
}

// rangeColumn plans a column that contains the values of a range index.
func (p *planner) rangeColumn(index *rangeIndex, c *schema.Field) (node, error) {
	ints, ok := typed.IntsFor(typed.Number, &c.Type, p.unit)
	if !ok {
		return node{}, fmt.Errorf("column %q: the file contains an integer index, which cannot be read as %s", c.Name, sqltype.NameOf(c.Type))
	}
	return node{do: ranged, path: c.Name, column: &c.Type, ints: ints, index: index}, nil
}
