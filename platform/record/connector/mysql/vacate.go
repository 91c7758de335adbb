package mysql

import (
	"context"
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/record/batch"
)

// Vacate implements database.Vacater. It sets a column of each unique index to NULL. If an index has no
// nullable column, it deletes the rows instead, provided that writing them again restores them completely.
// Foreign key checks are off meanwhile, so that nothing cascades.
func (s *statements) Vacate(ctx context.Context, b *batch.Batch, rows []int32) error {
	t := s.link.table
	written := func(name string) bool {
		return slices.ContainsFunc(b.Schema.Names(), func(n string) bool { return strings.EqualFold(n, name) })
	}
	clearable := func(name string) bool {
		inKey := slices.ContainsFunc(s.link.cfg.Key, func(k string) bool { return strings.EqualFold(k, name) })
		return written(name) && !inKey && t.column(name).null
	}
	var set []string
	all := true
	for _, x := range t.unique {
		if at := slices.IndexFunc(x.columns, clearable); at >= 0 {
			set = append(set, quote(x.columns[at])+" = NULL")
		} else if !x.keeps(s.link.cfg.Key) {
			all = false
		}
	}
	statement := "UPDATE " + t.name + " SET " + strings.Join(set, ", ") + " WHERE "
	if complete := !slices.ContainsFunc(t.columns, func(c column) bool { return !c.made && !written(c.name) }); complete && !all {
		statement = s.remove
	} else if len(set) == 0 {
		return nil
	}
	err := s.link.Run(ctx, "SET @weir_checks = @@foreign_key_checks, foreign_key_checks = 0")
	for err == nil && len(rows) > 0 {
		rows = s.removal(b, rows)
		err = s.link.Run(ctx, statement+string(s.sql[len(s.remove):]))
	}
	if restore := s.link.Run(ctx, "SET foreign_key_checks = @weir_checks"); restore != nil {
		s.link.Close()
		return restore
	}
	return err
}
