// Package nexmark is the source for the Nexmark benchmark: the persons, auctions and bids of an auction site. Each event
// depends only on its number, so the output is the same for any parallelism and on replay.
package nexmark

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"strconv"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/connector"
)

// Connector describes the connector.
var Connector = connector.Connector{
	Name:   "nexmark",
	Doc:    "Generates the events of the Nexmark benchmark: the persons, auctions and bids of an auction site.",
	Source: &connector.SourceKind{Capabilities: connector.SourceCapabilities{Replay: connector.ReplayGenerated}, Spec: spec, About: about, Open: open},
}

// allEvents is the table with one row for each event.
const allEvents = "events"

const maxSplits = 256

var spec = connector.Spec{
	Kind: "nexmark source",
	Doc: "Generates events deterministically from their event numbers, as fast as they are consumed. If no columns are declared, " +
		"the source has all columns of the selected table.",
	Fields: []connector.Field{
		{Name: "table", Type: connector.Text, Role: connector.RoleLocation, Doc: "The type of event to generate.", Default: allEvents, Choices: []connector.Choice{
			{Name: tableNames[person], Doc: "persons: 1 of every 50 events"},
			{Name: tableNames[auction], Doc: "auctions: 3 of every 50 events"},
			{Name: tableNames[bid], Doc: "bids: 46 of every 50 events"},
			{Name: allEvents, Doc: "all events, with event_type 0, 1 or 2 and one struct column per kind"},
		}},
		{Name: "events", Also: []string{"events.num"}, Type: connector.Number, Role: connector.RoleSelection, Default: "0", Doc: "The total number of events of all kinds. If set to 0, the source is unbounded."},
		{Name: "first_event", Type: connector.Number, Role: connector.RoleSelection, Default: "0", Doc: "The number of the first event."},
		{Name: "rate", Also: []string{"next-event.rate", "first-event.rate"}, Type: connector.Number, Role: connector.RoleSelection, Default: "10000", Doc: "The number of events per second of event time."},
		{Name: "splits", Type: connector.Number, Role: connector.RoleProgress, Default: "1", Doc: "The number of splits, which limits the parallelism. With one split, rows are in event order."},
	},
}

func about(v connector.Values, columns *schema.Schema) (connector.SourceTraits, error) {
	traits := connector.SourceTraits{Bounded: v.Number("events") > 0, Columns: events}
	if kind := kindNamed(v.Text("table")); kind < kinds {
		traits.Columns = tables[kind]
	}
	if columns == nil {
		columns = traits.Columns
	}
	_, err := newSource(v, columns)
	return traits, err
}

func open(_ context.Context, _ connector.Env, v connector.Values, columns *schema.Schema) (connector.Source, error) {
	s, err := newSource(v, columns)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", connector.ErrPermanent, err)
	}
	return s, nil
}

// kindNamed returns the kind of a table's events, or kinds for the table of all events.
func kindNamed(table string) int {
	for kind, name := range tableNames {
		if name == table {
			return kind
		}
	}
	return kinds
}

type source struct {
	columns     *schema.Schema
	kind        int // kinds means all events
	first, last uint64
	rate        uint64
	splits      uint64

	row     []wanted        // of the one kind
	want    [kinds]uint16   // see maker
	members [kinds][]wanted // of the structs in the events table
}

func newSource(v connector.Values, columns *schema.Schema) (*source, error) {
	s := &source{columns: columns, kind: kindNamed(v.Text("table")), first: uint64(v.Number("first_event")), last: math.MaxUint64,
		rate: uint64(v.Number("rate")), splits: uint64(v.Number("splits"))}
	if n := uint64(v.Number("events")); n > 0 {
		s.last = s.first + n
	}
	var errs []error
	if s.rate < 1 {
		errs = append(errs, spec.Fault("rate", "must be at least 1"))
	}
	if s.splits < 1 || s.splits > maxSplits {
		errs = append(errs, spec.Fault("splits", "must be between 1 and %d", maxSplits))
	}
	var err error
	if s.kind < kinds {
		s.row, s.want[s.kind], err = choose(tables[s.kind], columns.Fields)
	} else {
		err = s.chooseEvents()
	}
	return s, errors.Join(append(errs, err)...)
}

// chooseEvents resolves the columns of the events table.
func (s *source) chooseEvents() error {
	for _, f := range s.columns.Fields {
		switch kind := kindNamed(f.Name); {
		case f.Name == eventType:
			if err := fits(f, schema.Int32); err != nil {
				return err
			}
			s.row = append(s.row, wanted{column: typeOfEvent})
		case f.Name == eventTime:
			if err := fits(f, schema.Timestamp); err != nil {
				return err
			}
			s.row = append(s.row, wanted{column: timeOfEvent})
		case kind == kinds:
			return unknown(f.Name, events)
		case f.Type.Kind != schema.Struct || !f.Type.Nullable:
			return spec.Fault("table", "column %s must be a nullable struct, not %s", f.Name, f.Type)
		default:
			var err error
			if s.members[kind], s.want[kind], err = choose(tables[kind], f.Type.Fields); err != nil {
				return err
			}
			s.row = append(s.row, wanted{column: kind})
		}
	}
	return nil
}

// Splits partitions the events by event number.
func (s *source) Splits(context.Context) ([]connector.Split, error) {
	out := make([]connector.Split, s.splits)
	for i := range out {
		out[i].ID = fmt.Sprintf("%d/%d", i, s.splits)
	}
	return out, nil
}

// position is the number of the next event of a split.
type position struct {
	Event *uint64 `json:"event"`
}

// Open starts reading a split after a position.
func (s *source) Open(_ context.Context, split connector.Split, after connector.Position) (connector.Reader, error) {
	var i, of uint64
	if _, err := fmt.Sscanf(split.ID, "%d/%d", &i, &of); err != nil || i >= of || of != s.splits {
		return nil, fmt.Errorf("nexmark: %w: split %q is not one of the source's %d splits", connector.ErrPermanent, split.ID, s.splits)
	}
	next := s.first + i
	if after != nil {
		var p position
		if err := json.Unmarshal(after, &p); err != nil || p.Event == nil {
			return nil, fmt.Errorf("nexmark: %w: invalid position %.100q", connector.ErrPermanent, after)
		}
		next = *p.Event
	}
	return newReader(s, next), nil
}

// Close does nothing.
func (*source) Close() error { return nil }

func appendPosition(dst []byte, event uint64) connector.Position {
	return append(strconv.AppendUint(append(dst, `{"event":`...), event, 10), '}')
}
