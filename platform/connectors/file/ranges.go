package file

import (
	"os"

	"github.com/weirstream/weir/platform/base/memory"
	"github.com/weirstream/weir/platform/record/format"
	"github.com/weirstream/weir/platform/record/valuerange"
)

// Restrict implements valuerange.Restricter for the formats that have statistics.
func (s *Source) Restrict(ranges []valuerange.Range) {
	open := s.cfg.Rows
	if open == nil {
		return
	}
	s.cfg.Rows = func(f *os.File, after format.Place, account *memory.Account) (format.Rows, error) {
		rows, err := open(f, after, account)
		if r, ok := rows.(valuerange.Restricter); ok && err == nil {
			r.Restrict(ranges)
		}
		return rows, err
	}
}
