package database

import (
	"context"

	"github.com/weirstream/weir/platform/record/connector"
)

// Pending is what a CDC reader has collected for one table since its last fetch.
type Pending struct {
	connector.Fetch
	drained bool // the table's last fetch reported it
}

// Discard drops the rows after a failed read. Warnings are kept for the next fetch.
func (p *Pending) Discard(rows *RowReader) {
	rows.Reset()
	*p = Pending{Fetch: connector.Fetch{Warning: p.Warning, Skipped: p.Skipped}}
}

// HasNotice reports whether a warning or a loss is waiting to be delivered.
func (p *Pending) HasNotice() bool { return p.Warning != "" || p.Skipped != nil }

// Flush appends the table's part to a fetch, unless it has nothing to report. drained says whether the log has been
// read to its end.
func (p *Pending) Flush(to *connector.LogFetch, table int, rows *RowReader, drained bool) {
	if p.Batch == nil && rows.Len() > 0 {
		p.Batch = rows.Finish(rows.Origin, 0)
	}
	if p.Batch == nil && len(p.Rejected) == 0 && !p.HasNotice() && !p.Advanced && p.Hold == connector.BeforeHold && (!drained || p.drained) {
		return
	}
	if p.Drained = drained; !drained && p.Hold == connector.BeforeHold {
		p.Lag = max(p.Lag, 1) // the amount is unknown until it has been read
	}
	p.Advanced = p.Advanced || p.Skipped != nil
	to.Tables = append(to.Tables, connector.TableFetch{Table: table, Fetch: p.Fetch})
	*p = Pending{drained: drained}
}

// SingleTable is the reader of a source that has a log to itself.
type SingleTable struct{ connector.LogReader }

// Next returns the next changes.
func (s SingleTable) Next(ctx context.Context) (connector.Fetch, error) {
	for {
		f, err := s.LogReader.Next(ctx)
		if err != nil {
			return connector.Fetch{}, err
		}
		if len(f.Tables) > 0 {
			fetch := f.Tables[0].Fetch
			fetch.After = f.Positions()[0]
			return fetch, nil
		}
	}
}

// Position returns the position after the last fetch.
func (s SingleTable) Position() connector.Position { return s.Progress().Positions()[0] }
