package deadletters

import (
	"context"
	"slices"

	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// RejectedRecords returns source.Guard.Rejected for each source of a pipeline, by operator ID.
func (s *Service) RejectedRecords(ctx context.Context, p *catalog.Pipeline) (map[string][]uint32, error) {
	records := map[string][]uint32{}
	err := s.scan(ctx, p, 0, func(l *letter) error {
		if l.time >= p.Created && l.topic != "" && l.missing == nil && len(records[l.operator]) < source.MaxGuardRecords {
			records[l.operator] = append(records[l.operator], source.RecordID(l.topic, l.partition, l.position().Offset))
		}
		return nil
	})
	for _, ids := range records {
		slices.Sort(ids)
	}
	return records, err
}
