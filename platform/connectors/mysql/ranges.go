package mysql

import (
	"slices"

	"github.com/weirstream/weir/platform/connectors/shared/database"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/valuerange"
)

// restrictedScan is a scan that implements valuerange.Restricter.
type restrictedScan struct {
	*database.Scan
	database.SplitPlacement
	cfg ScanConfig
}

// Hooks implements connector.HookProvider.
func (s *restrictedScan) Hooks() connector.SourceHooks {
	hooks := s.Scan.Hooks()
	hooks.Assigner = s
	return hooks
}

// Restrict implements valuerange.Restricter.
func (s *restrictedScan) Restrict(ranges []valuerange.Range) {
	s.cfg.Ranges = ranges
	s.Scan = NewScan(s.cfg)
}

// rangeConditions returns the conditions that the server can evaluate for the query.
func (t *table) rangeConditions(cfg *ScanConfig) []string {
	return valuerange.Conditions(cfg.Ranges, cfg.Schema, func(name string) string {
		if c := t.column(name); c != nil && slices.Contains([]string{"tinyint", "smallint", "mediumint", "int", "bigint"}, c.kind) {
			return quote(c.name)
		}
		return ""
	})
}
