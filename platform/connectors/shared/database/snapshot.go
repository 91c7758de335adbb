package database

import (
	"context"
	"fmt"
	"regexp"
	"strings"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
)

// SnapshotReader is a Link that can read its table and its checkpoint table in one snapshot.
type SnapshotReader interface {
	MarkReader
	// ForbidCreation makes Open fail if the table or its database is missing, instead of creating it.
	ForbidCreation()
	// BeginSnapshot starts a transaction whose reads all see the database as its first read does.
	BeginSnapshot(ctx context.Context) error
	// Columns returns a reader for the values of ReadRows, and describes how the table stores each column.
	Columns(rows *schema.Schema) (*RowReader, []Storage, error)
	// ReadRows visits all rows of the table. The values are valid only during the call.
	ReadRows(ctx context.Context, rows *schema.Schema, visit func(values [][]byte) error) error
	// CountRows returns the number of rows in the table.
	CountRows(ctx context.Context) (int64, error)
}

// Storage describes which values a column returns as they were written. The zero value means all values.
type Storage struct {
	// Canonical, if set, matches JSON values that are preserved although Converts is set.
	Canonical *regexp.Regexp
	// Converts is set if the database can change any value, as by reformatting JSON.
	Converts bool
	// Rounds is set if numbers and times keep only Scale fractional digits.
	Rounds bool
	Scale  int
	// Trims is set if strings can lose their trailing spaces.
	Trims bool
	// UUID is set if strings are converted to the canonical form of a UUID.
	UUID bool
	// LooseEquality is set if different strings can be the same key, as with a case-insensitive collation.
	LooseEquality bool
}

var canonicalUUID = regexp.MustCompile(`^"[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}"$`)

// Preserves reports whether a value, which is given as JSON, is certain to be read back unchanged.
func (s Storage) Preserves(value string) bool {
	switch {
	case value == "null":
		return true
	case s.Converts:
		return s.Canonical != nil && s.Canonical.MatchString(value)
	case s.UUID:
		return canonicalUUID.MatchString(value)
	case s.Rounds:
		_, fraction, _ := strings.Cut(value, ".")
		return !strings.ContainsAny(value, "eE") && len(strings.TrimRight(fraction, `0Z"`)) <= s.Scale
	}
	return !s.Trims || !strings.HasSuffix(value, ` "`)
}

// Verifiable is a sink whose table can be compared with a recomputed result. See connector.SinkCapabilities.SQLTable.
type Verifiable interface {
	OpenSnapshot(ctx context.Context, rows *schema.Schema, writers []string) (*Snapshot, error)
	Repair(ctx context.Context, r Repair) (rejected []error, err error)
}

// Snapshot is the contents of a sink's table at one time. It uses the sink's connection, and ends when the sink is closed.
type Snapshot struct {
	Marks   map[string]uint64 // by writer
	Storage []Storage         // by column

	link SnapshotReader
	rows *RowReader
}

func (s *Sink) snapshotReader() (SnapshotReader, error) {
	if link, ok := s.to.Link.(SnapshotReader); ok {
		link.ForbidCreation()
		return link, nil
	}
	return nil, connector.Permanentf(nil, "%s cannot be read in a snapshot", s.cfg.Table)
}

// OpenSnapshot starts a snapshot of the table and of the marks of some writers. All columns of rows must be nullable. The
// sink must not be used for writing.
func (s *Sink) OpenSnapshot(ctx context.Context, rows *schema.Schema, writers []string) (_ *Snapshot, err error) {
	out := &Snapshot{}
	if out.link, err = s.snapshotReader(); err != nil {
		return nil, err
	}
	if err := s.to.Open(ctx); err != nil {
		return nil, err
	}
	if out.rows, out.Storage, err = out.link.Columns(rows); err != nil {
		return nil, err
	}
	out.rows.Key = nil
	for _, name := range s.cfg.Key {
		out.rows.Key = append(out.rows.Key, rows.Index(name))
	}
	if err := out.link.BeginSnapshot(ctx); err != nil {
		return nil, err
	}
	out.Marks, err = out.link.ReadMarks(ctx, writers)
	return out, err
}

// Read passes all rows to visit, which takes ownership of each batch. A row with a value that does not fit its column's
// type is passed as a delete, with only its key. If the key does not fit either, Read fails.
func (s *Snapshot) Read(ctx context.Context, visit func(*batch.Batch) error) error {
	size := 0
	err := s.link.ReadRows(ctx, s.rows.Schema(), func(values [][]byte) error {
		kind := batch.Insert
		if s.rows.Row(values) != nil {
			if err := s.rows.Gone(values); err != nil {
				return fmt.Errorf("invalid key: %w", err)
			}
			kind = batch.Delete
		}
		s.rows.EndChange(batch.NoTime, kind)
		for _, v := range values {
			size += len(v)
		}
		if s.rows.Len() < connector.MaxBatchRows && size < connector.MaxBatchBytes {
			return nil
		}
		size = 0
		return visit(s.rows.Finish("", 0))
	})
	if err != nil || s.rows.Len() == 0 {
		return err
	}
	return visit(s.rows.Finish("", 0))
}
