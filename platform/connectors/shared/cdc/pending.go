package cdc

import (
	"context"

	"github.com/weirstream/weir/platform/connectors/shared/database"
	"github.com/weirstream/weir/platform/record/connector"
)

// Pending is what a CDC reader has collected for one table since its last fetch.
type Pending struct {
	connector.Fetch
	drained bool // the table's last fetch reported it
}

// discard drops the rows after a failed read. Warnings are kept for the next fetch.
func (p *Pending) discard(rows *database.RowReader) {
	rows.Reset()
	*p = Pending{Fetch: connector.Fetch{Warning: p.Warning, Skipped: p.Skipped}}
}

// flush appends the table's part to a fetch, unless it has nothing to report. drained is true if the log has been read
// to its end.
func (p *Pending) flush(to *connector.LogFetch, table int, drained bool) {
	if p.Batch == nil && len(p.Rejected) == 0 && p.Warning == "" && p.Skipped == nil && !p.Advanced && p.Hold == connector.BeforeHold && (!drained || p.drained) {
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
