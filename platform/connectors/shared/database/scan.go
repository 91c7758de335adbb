package database

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"

	"github.com/weirstream/weir/platform/connectors/shared/outage"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/fetchsize"
)

// MaxSplits bounds the splits of a scan.
const MaxSplits = 64

// SplitsField is the option for the number of splits.
var SplitsField = connector.Field{Name: "splits", Also: []string{"scan.partition.num"}, Type: connector.Number, Role: connector.RoleProgress, Default: "1",
	Doc: "The number of splits that tasks can read in parallel. They share the query's snapshot, so a pipeline on several workers reads them in one task. " +
		"In MySQL and SQLite, they also take turns on one connection, so only the processing of their rows is parallel."}

// Ordered is a connection that reads a table in key order. Its errors have passed through outage.Explain.
type Ordered interface {
	// Open connects, describes the table and starts a snapshot. It also returns the estimated number of rows.
	Open(ctx context.Context) (rows *RowReader, about int64, err error)
	// Ask queries the rows of a split after a key, or all of them if the key is nil.
	Ask(ctx context.Context, after []string, split, splits int) error
	// Next returns the values and the key of the next row, or io.EOF. They are valid until the next call.
	Next() (values, key [][]byte, err error)
	// Interrupt makes Next return when ctx is done, until stop is called.
	Interrupt(ctx context.Context) (stop func() bool)
	// Close closes the connection.
	Close()
}

// PagedOrdered is an Ordered whose Next also returns io.EOF at the end of a page.
type PagedOrdered interface {
	// Fill reads the next page, unless the current one has rows left or is the last.
	Fill(ctx context.Context) error
}

// Scan reads a table once, in key order.
type Scan struct {
	Table string // for messages
	Log   *slog.Logger
	Count int // of splits
	Link  func() Ordered
	Time  int64 // of the rows, in microseconds; batch.NoTime: they have none
	// Resumption is nil if the rows need not be from one snapshot.
	Resumption *Resumption
}

// Hooks implements connector.HookProvider.
func (s *Scan) Hooks() connector.SourceHooks {
	return connector.SourceHooks{CheckEnded: s.CheckEnded}
}

// Splits lists the splits. A row's key alone determines its split.
func (s *Scan) Splits(context.Context) ([]connector.Split, error) {
	out := make([]connector.Split, s.Count)
	for i := range out {
		out[i].ID = fmt.Sprintf("%d/%d", i, s.Count)
	}
	return out, nil
}

// scanned is the position after a row.
type scanned struct {
	Key []string `json:"key,omitempty"`
	Progress
}

// ScannedRows returns the number of rows before a position of a Scan.
func ScannedRows(p connector.Position) int64 {
	var at scanned
	_ = json.Unmarshal(p, &at) // Open reports an invalid position
	return at.Read
}

// Open starts reading a split.
func (s *Scan) Open(ctx context.Context, split connector.Split, after connector.Position) (connector.Reader, error) {
	r := &scanReader{Scan: s, link: s.Link(), unchecked: after != nil}
	var of int
	if _, err := fmt.Sscanf(split.ID, "%d/%d", &r.split, &of); err != nil || r.split < 0 || r.split >= of || of != s.Count {
		return nil, fmt.Errorf("%w: split %q is not one of the source's %d splits", connector.ErrPermanent, split.ID, s.Count)
	}
	if after == nil {
		r.at.Progress = s.Resumption.Start()
	} else if err := json.Unmarshal(after, &r.at); err != nil {
		return nil, fmt.Errorf("%w: invalid position %s: %w", connector.ErrPermanent, after, err)
	}
	if err := outage.Retry(ctx, s.Log, "read "+s.Table, func() error { return r.open(ctx) }); err != nil {
		return nil, fmt.Errorf("%s: %w", s.Table, err)
	}
	return r, nil
}

// CheckEnded implements connector.SourceHooks.CheckEnded.
func (s *Scan) CheckEnded(ctx context.Context, split connector.Split, end connector.Position) error {
	return s.Resumption.CheckEnded(ctx, s, split, end)
}

// Close closes the source. Its readers must already be closed.
func (s *Scan) Close() error { return nil }

type scanReader struct {
	*Scan
	link    Ordered
	split   int
	at      scanned
	rows    *RowReader // nil if there is no connection
	about   int64
	key     LastKey
	trouble outage.ReadRetry
	// unchecked is set while the rows before the position can be from another snapshot.
	unchecked bool
}

func (r *scanReader) open(ctx context.Context) (err error) {
	rows, about, err := r.link.Open(ctx)
	after := r.at.Key
	if r.unchecked && r.Resumption.Rereads(r.at.Progress) {
		after = nil
	}
	if err == nil {
		err = r.link.Ask(ctx, after, r.split, r.Count)
	}
	if err != nil {
		r.link.Close()
		return err
	}
	r.rows, r.about = rows, about
	return nil
}

// Position returns the reader's position.
func (r *scanReader) Position() connector.Position {
	p, err := json.Marshal(r.at)
	if err != nil {
		panic("database: cannot encode a position: " + err.Error())
	}
	return p
}

// Next returns the next rows. It retries while the server is unavailable.
func (r *scanReader) Next(ctx context.Context) (connector.Fetch, error) {
	for {
		if err := ctx.Err(); err != nil {
			return connector.Fetch{}, err
		}
		var fetch connector.Fetch
		var err error
		if r.rows == nil {
			err = r.open(ctx)
		}
		if err == nil && r.unchecked {
			fetch.Skipped, err = r.Resumption.Check(ctx, &r.at.Progress, func(rows int64, seen *Progress) error { return r.reread(ctx, rows, seen) })
			r.unchecked = err != nil
		}
		if err == nil && fetch.Skipped == nil {
			err = r.next(ctx, &fetch)
		}
		if err == nil {
			r.trouble.Over()
			fetch.After, fetch.Unordered = r.Position(), true
			return fetch, nil
		}
		if connector.AtEnd(err) {
			return connector.Fetch{}, io.EOF
		}
		if r.rows != nil {
			r.rows.Reset()
			r.rows = nil
		}
		r.link.Close()
		r.unchecked = r.unchecked || r.Resumption.ChecksReconnects()
		if err := r.trouble.Wait(ctx, r.Log, r.Table, err); err != nil {
			return connector.Fetch{}, fmt.Errorf("read %s: %w", r.Table, err)
		}
	}
}

// visit passes the rows of one page to a function, for as long as more returns true.
func (r *scanReader) visit(ctx context.Context, more func() bool, row func(values [][]byte)) error {
	if paged, ok := r.link.(PagedOrdered); ok {
		if err := paged.Fill(ctx); err != nil {
			return err
		}
	}
	defer r.link.Interrupt(ctx)()
	for more() {
		values, key, err := r.link.Next()
		if connector.AtEnd(err) {
			break
		}
		if err != nil {
			return err
		}
		r.key.Note(key, nil)
		row(values)
	}
	return nil
}

// reread is the argument of Resumption.Check.
func (r *scanReader) reread(ctx context.Context, rows int64, seen *Progress) error {
	for before := int64(-1); seen.Read < rows && seen.Read > before; {
		before = seen.Read
		if err := r.visit(ctx, func() bool { return seen.Read < rows }, seen.Add); err != nil {
			return err
		}
	}
	if seen.Read > 0 { // the same values can have another key
		r.at.Key = r.key.Texts()
	}
	return nil
}

func (r *scanReader) next(ctx context.Context, fetch *connector.Fetch) error {
	at, limit := r.at.Progress, fetchsize.From(ctx)
	err := r.visit(ctx, func() bool { return !r.rows.Full(fetch) && !limit.Reached(r.rows.Len()) }, func(values [][]byte) {
		at.Add(values)
		for _, v := range values {
			fetch.Bytes += len(v)
		}
		if err := r.rows.Row(values); err != nil {
			fetch.Rejected = append(fetch.Rejected, r.rows.Reject(values, uint64(at.Read), fmt.Sprintf("%s, row with key %s", r.rows.Origin, r.key.Texts()), err))
		} else {
			r.rows.EndRead(r.Time, uint64(at.Read), 0)
		}
	})
	if err != nil {
		return err
	}
	if at.Read == r.at.Read {
		return io.EOF
	}
	r.at = scanned{r.key.Texts(), at}
	fetch.Lag = uint64(max(r.about/int64(r.Count)-at.Read, 0))
	if r.rows.Len() > 0 {
		fetch.Batch = r.rows.Finish(r.rows.Origin, int32(r.split))
	}
	return nil
}

// Close closes the reader's connection.
func (r *scanReader) Close() error {
	r.link.Close()
	r.rows = nil
	return nil
}
