package source

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/connectors/viewsource"
	"github.com/weirstream/weir/platform/engine/operator/support/largerow"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/packed"
	"github.com/weirstream/weir/platform/store/blob"
	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/platform/store/state"
)

// StoredTable locates the rows of a CDC table in a checkpoint of another pipeline. The backfill of a failed pipeline runs
// the previous query on these rows, because that pipeline cannot advance to the position of a new snapshot.
type StoredTable struct {
	// Operator and State name the keyed state whose values are the packed rows.
	Operator   string           `json:"operator"`
	State      string           `json:"state"`
	Checkpoint StoredCheckpoint `json:"checkpoint"`
}

// StoredCheckpoint locates a manifest.
type StoredCheckpoint struct {
	ID       uint64          `json:"id"`
	Manifest string          `json:"manifest"`
	Digest   snapshot.Digest `json:"digest"`
}

// The size at which a fetch of stored rows ends.
const (
	storedFetchRows  = 4096
	storedFetchBytes = 1 << 20
)

var errFetchFull = errors.New("the fetch has reached its size limit")

// storedSource reads a StoredTable as the only split of the original source.
type storedSource struct {
	config  *Config
	store   blob.Store
	columns *schema.Schema
}

func (s *storedSource) Splits(context.Context) (splits []connector.Split, _ error) {
	for _, id := range slices.Sorted(maps.Keys(s.config.Until.Splits)) {
		splits = append(splits, connector.Split{ID: id})
	}
	return splits, nil
}

// HoldAt does nothing, because the rows are exactly the table at the original's position.
func (*storedSource) HoldAt(map[string]connector.Position) error { return nil }

func (*storedSource) Close() error { return nil }

func (s *storedSource) Open(ctx context.Context, _ connector.Split, after connector.Position) (connector.Reader, error) {
	t := s.config.Stored
	r := &storedReader{state: t.State, format: packed.NewWithSignedZero(s.columns), rows: batch.NewBuilder(s.columns), mirrored: s.config.Connector == viewsource.Name}
	if after != nil {
		if err := json.Unmarshal(after, &r.at); err != nil {
			return nil, fmt.Errorf("restore the position in the stored rows: %w", err)
		}
	}
	m, err := snapshot.ReadManifest(ctx, s.store, t.Checkpoint.Manifest, t.Checkpoint.Digest)
	if err == nil {
		r.time = m.Meta.TakenMicros
		r.entries, err = snapshot.OpenReader(ctx, s.store, m, t.Operator, snapshot.AllGroups())
	}
	if err != nil {
		return nil, fmt.Errorf("read checkpoint %d of the original pipeline: %w", t.Checkpoint.ID, err)
	}
	return r, nil
}

// storedPosition does not depend on the files of the checkpoint, because rows are read in the order of their key hashes.
type storedPosition struct {
	Next uint64 `json:"next,string"`
	Done bool   `json:"done,omitempty"`
}

type storedReader struct {
	entries *snapshot.Reader
	state   string
	time    int64
	format  *packed.Format
	rows    *batch.Builder
	at      storedPosition
	// mirrored is set if the state is the copy of a view, which is emitted as viewsource.Updates.
	mirrored bool
}

func (r *storedReader) Next(ctx context.Context) (connector.Fetch, error) {
	if r.at.Done {
		return connector.Fetch{After: r.Position(), Drained: true, Hold: connector.AtHold}, nil
	}
	f := connector.Fetch{Unordered: true}
	parts := largerow.Assembler{ValueState: r.state}
	err := r.entries.Range(ctx, r.at.Next, math.MaxUint64, func(e state.Entry) error {
		row, complete := e.Value, e.State == r.state && len(e.Value) > viewsource.SnapshotBytes
		if !r.mirrored {
			row, complete = parts.Add(&e)
		}
		if !complete {
			return nil
		}
		previous := r.at.Next
		if r.at.Next = e.Hash; e.Hash != previous && (r.rows.Len() >= storedFetchRows || f.Bytes >= storedFetchBytes) {
			return errFetchFull
		}
		if f.Bytes += len(row); r.mirrored {
			viewsource.AppendUpdate(r.rows, e.Sub, row[viewsource.SnapshotBytes:])
			return nil
		}
		if err := r.format.Read(row, r.rows.Rows, 0); err != nil {
			return err
		}
		r.rows.EndChange(r.time, batch.Insert)
		return nil
	})
	if r.at.Done = err == nil; err != nil && !errors.Is(err, errFetchFull) {
		return f, err
	}
	if f.After = r.Position(); r.rows.Len() > 0 {
		f.Batch = r.rows.Finish("", 0)
	}
	return f, nil
}

func (r *storedReader) Position() connector.Position {
	position, _ := json.Marshal(r.at) // plain data
	return position
}

func (*storedReader) Close() error { return nil }
