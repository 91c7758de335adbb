package parquet

import (
	"bufio"
	"runtime"
	"strings"
	"sync"

	pq "github.com/parquet-go/parquet-go"
	pqformat "github.com/parquet-go/parquet-go/format"
)

// nonEmptyPages skips version 2 pages without values, which PyArrow can write for a nested column. The library dereferences
// the missing levels of such a page, but only after it has consumed the page.
type nonEmptyPages struct {
	pq.Pages
	// valuesHaveLevels reports whether only empty pages lack levels. Otherwise, skipping a page would misalign the columns.
	valuesHaveLevels func() bool
}

func (r *rows) pagesOf(chunk pq.ColumnChunk, column *pq.Column) pq.Pages {
	return nonEmptyPages{chunk.Pages(), sync.OnceValue(func() bool {
		valid := true
		err := r.eachPage(column, func(in *bufio.Reader, header *pqformat.PageHeader) error {
			if v2 := &header.DataPageHeaderV2.V; v2.NumValues > 0 {
				valid = valid && v2.DefinitionLevelsByteLength > 0 && (v2.RepetitionLevelsByteLength > 0 || column.MaxRepetitionLevel() == 0)
			}
			_, err := in.Discard(int(header.CompressedPageSize))
			return err
		})
		return valid && err == nil
	})}
}

// ReadPage implements pq.Pages.
func (p nonEmptyPages) ReadPage() (pq.Page, error) {
	for {
		if page, err := p.readOrSkip(); page != nil || err != nil {
			return page, err
		}
	}
}

func (p nonEmptyPages) readOrSkip() (pq.Page, error) {
	defer func() {
		if cause := recover(); cause != nil && !(isNilDereference(cause) && p.valuesHaveLevels()) {
			panic(cause)
		}
	}()
	return p.Pages.ReadPage()
}

// isNilDereference reports whether a panic has that cause. The runtime has no exported type for it.
func isNilDereference(cause any) bool {
	err, ok := cause.(runtime.Error)
	return ok && strings.Contains(err.Error(), "nil pointer")
}
