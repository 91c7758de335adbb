package mysql

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/connectors/shared/database"
	"github.com/weirstream/weir/platform/record/batch"
)

// Even in strict mode, the server rounds values, adds a century to short years, and takes a number for the position of a label.

// maxShortYear is the last number to which a YEAR column adds a century.
const maxShortYear = 99

// planChecks selects the checks of the column with an index in the sink's schema.
func (s *statements) planChecks(at int, isKey bool) {
	c, t, cfg := s.columns[at].column, &s.schema.Fields[at].Type, s.link.cfg
	if cfg.ExactNumbers && (c.kind == "year" || c.kind == "enum" || c.kind == "set") {
		s.coerced = append(s.coerced, at)
	}
	if isKey && cfg.ExactKeys && (t.Kind == schema.Utf8 || t.Kind == schema.Binary) {
		if accepts := c.spellingCheck(slices.Contains(cfg.PaddedColumns, s.schema.Fields[at].Name)); accepts != nil {
			s.spelledKeys = append(s.spelledKeys, spelledKey{at, accepts})
		}
	}
	if p, ok := c.precision(at); ok && (isKey && cfg.ExactKeys || !isKey && cfg.ExactNumbers) {
		s.exactColumns.Add(p, t, isKey)
		if bits := map[string]int{"float": 32, "double": 64}[c.kind]; bits > p.FloatBits { // a FLOAT(M,D) rounds twice
			s.exactColumns.Add(database.Precision{Column: at, FloatBits: bits}, t, isKey)
		}
	}
}

// checkRows rejects the upserts that the table would change. A sink without a key is not refreshed, so it first looks for a
// widened column.
func (s *statements) checkRows(ctx context.Context, b *batch.Batch, rows []int32) error {
	err := s.splitAndCheck(b, rows)
	if err == nil || s.key != nil || time.Since(s.link.recheckedAt) < database.RecheckInterval {
		return err
	}
	s.link.recheckedAt = time.Now()
	if err := s.replan(ctx); err != nil {
		return err
	}
	return s.splitAndCheck(b, rows)
}

// splitAndCheck omits the deletes of keys that the table would change, which were never written.
func (s *statements) splitAndCheck(b *batch.Batch, rows []int32) (err error) {
	s.kept, s.gone = database.SplitDeletes(b, rows, s.kept[:0], s.gone[:0])
	if s.gone, err = s.exactColumns.Check(b, s.kept, s.gone); err != nil {
		return err
	}
	for _, at := range s.coerced {
		e, c := s.columns[at], &b.Columns[at]
		for _, row := range s.kept {
			if effect := e.coercion(c, int(row)); effect != "" {
				return fmt.Errorf("column %s: %s %s; %w", e.column.name, e.value(nil, c, int(row)), effect, database.ErrChangedValue)
			}
		}
		if slices.Contains(s.key, at) {
			s.gone = slices.DeleteFunc(s.gone, func(row int32) bool { return e.coercion(c, int(row)) != "" })
		}
	}
	if err := s.checkTimes(b, s.kept); err != nil {
		return err
	}
	return s.checkSpellings(b)
}

// coercion describes how a YEAR, ENUM or SET column would change a value. It returns an empty string if it would not.
func (e *encoder) coercion(c *frame.Column, row int) string {
	switch {
	case c.Null(row):
	case e.column.kind == "year":
		literal := e.value(nil, c, row)
		year, err := strconv.ParseFloat(strings.TrimSpace(strings.Trim(string(literal), "'")), 64)
		if err == nil && year > 0 && year <= maxShortYear || isYear2000(literal) {
			return "would be stored with a century"
		}
	case c.Type.Kind == schema.Utf8 || c.Type.Kind == schema.Binary:
		value := strings.TrimRight(string(c.BytesAt(row)), " ")
		if isInteger(value) && !slices.Contains(labels(e.column.full), value) {
			return "is not a label, and would select labels by their position"
		}
	}
	return ""
}

func isInteger(text string) bool {
	digits := strings.TrimLeft(strings.TrimSpace(text), "+-")
	return digits != "" && strings.Trim(digits, "0123456789") == ""
}
