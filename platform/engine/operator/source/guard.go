package source

import (
	"fmt"
	"hash/crc32"
	"slices"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/connector"
)

// MaxGuardRecords bounds Guard.Rejected.
const MaxGuardRecords = 4096

// Guard stops an automatic backfill before its stricter source removes a row from an existing result.
type Guard struct {
	// Columns is the schema of the columns that both sources read, with the types of the original. It can be empty.
	Columns string `json:"columns,omitempty"`
	// NewTime is set if the original does not require an event time.
	NewTime bool `json:"new_time,omitempty"`
	// Rejected contains the sorted RecordIDs of the original's dead letters, for records that cannot be decoded again.
	Rejected []uint32 `json:"rejected,omitempty"`
}

// RecordID returns a checksum of a record's position.
func RecordID(topic string, partition int32, at connector.Offset) uint32 {
	return crc32.ChecksumIEEE(fmt.Appendf(nil, "%s/%d/%d/%d", topic, partition, at.Sequence, at.Row))
}

// rowGuard enforces a Guard. A nil guard allows everything.
type rowGuard struct {
	*Guard
	names    []string
	original connector.Projection // can be nil
}

func (o *Operator) newRowGuard() (g *rowGuard, _ error) {
	if u := o.config.Until; u != nil && u.Guard != nil {
		g = &rowGuard{Guard: u.Guard}
	}
	if project := o.hooks().Project; project != nil && g != nil && g.Columns != "" {
		columns, err := schema.Parse(g.Columns)
		if err != nil {
			return nil, fmt.Errorf("read the columns of the original source: %w", err)
		}
		g.names, g.original = columns.Names(), project(columns)
	}
	return g, nil
}

func (g *rowGuard) checkRecord(r *connector.Rejected) error {
	switch {
	case g == nil, r.Missing != nil && !slices.ContainsFunc(r.Missing, func(name string) bool { return slices.Contains(g.names, name) }):
		return nil
	case g.original != nil && !r.Opaque:
		b := g.original(&r.Record)
		if b == nil {
			return nil
		}
		b.Release()
	default:
		if _, known := slices.BinarySearch(g.Rejected, RecordID(r.Record.Topic, r.Record.Partition, r.Record.Offset())); known {
			return nil
		}
	}
	return removalError("the record at "+r.Position, r.Reason)
}

func (g *rowGuard) checkRow(reason string) error {
	if g == nil || !g.NewTime {
		return nil
	}
	return removalError("a record", reason)
}

func removalError(record, reason string) error {
	return &RecordError{fmt.Sprintf("the automatic backfill has stopped, because it could remove %s from existing results: %s; "+
		"delete this backfill, and then run the new query as a separate pipeline, or apply it with --backfill to accept the removal", record, reason)}
}
