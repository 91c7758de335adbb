package mirror

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/connectors/shared/rowbuffer"
	"github.com/weirstream/weir/platform/record/batch"
)

// Events is the schema of the append-only stream between the source and the sink of a mirror. Each row is an Event.
var Events = schema.MustParse("action:utf8?,definition:utf8?,kinds:binary?,data:binary?")

// Action is the effect of an event on its table.
type Action string

// The actions. Other events can occur between Mark and Sweep, and so can checkpoints and restarts.
const (
	// Mark starts a snapshot. It is the first event of a table and of each new definition, and restarts an incomplete snapshot.
	Mark Action = "mark"
	// Change applies upserts and deletes in order. A key can occur repeatedly, and a delete has only its key.
	Change Action = "change"
	// Keep has the keys of rows that exist but cannot be read. It changes nothing, but protects them from Sweep.
	Keep Action = "keep"
	// Sweep ends a snapshot, and deletes the rows whose keys have not occurred since Mark. It has no effect on a table without a
	// key, whose Mark is followed by Truncate.
	Sweep Action = "sweep"
	// Truncate deletes all rows.
	Truncate Action = "truncate"
	// Relax has the table's Rules. It follows Mark, and precedes the first row that requires changed rules.
	Relax Action = "relax"
	// Drop reports that the source no longer has the table.
	Drop Action = "drop"
	// Expire reports that a later Mark no longer repeats some deletes. Only the operator mirrorkeys emits it.
	Expire Action = "expire"
)

// Event is a step of one table.
type Event struct {
	Action Action
	Table  *Table
	Rows   *batch.Batch // only with Change and Keep
	Rules  *Rules       // only with Relax
	// Checkpoint is set only with Expire. A destination whose last checkpoint is older lacks one of the deletes.
	Checkpoint uint64
}

// Encoder collects events.
type Encoder struct {
	*batch.Builder
	kinds, data []byte
}

// NewEncoder returns an empty encoder.
func NewEncoder() *Encoder { return &Encoder{Builder: batch.NewBuilder(Events)} }

// Append adds a copy of an event.
func (e *Encoder) Append(event Event, time int64) error {
	definition, err := json.Marshal(event.Table)
	if err != nil {
		return err
	}
	if e.kinds, e.data = e.kinds[:0], e.data[:0]; event.Rows != nil {
		for i := range event.Rows.Len() {
			e.kinds = append(e.kinds, event.Rows.Kind(event.Rows.Row(i)))
		}
		e.data = rowbuffer.Append(e.data, event.Rows)
	} else if event.Rules != nil {
		e.data = must(json.Marshal(event.Rules))
	} else if event.Action == Expire {
		e.data = binary.AppendUvarint(e.data, event.Checkpoint)
	}
	for i, value := range [][]byte{[]byte(event.Action), definition, e.kinds, e.data} {
		e.Column(i).AppendBytes(value)
	}
	e.EndRead(time, 0, int32(len(e.kinds))) // like the row number in a transaction, this reveals bulk loads
	return nil
}

// maxCachedDefinitions bounds the memory of a Decoder.
const maxCachedDefinitions = 20_000

// Decoder reads events. The zero value is ready for use.
type Decoder struct{ definitions map[string]definition }

type definition struct {
	table *Table
	rows  *schema.Schema
}

var errEvent = errors.New("invalid mirror event")

// Each visits the events of a batch with the schema Events. Their rows are valid only during the call.
func (d *Decoder) Each(b *batch.Batch, visit func(Event) error) error {
	for i := range b.Len() {
		row := b.Row(i)
		of, err := d.define(b.Columns[1].BytesAt(row))
		if err != nil {
			return fmt.Errorf("%w: %w", errEvent, err)
		}
		event, kinds := Event{Action: Action(b.Columns[0].BytesAt(row)), Table: of.table}, b.Columns[2].BytesAt(row)
		switch event.Action {
		case Mark, Sweep, Truncate, Drop:
			err = visit(event)
		case Expire:
			event.Checkpoint, _ = binary.Uvarint(b.Columns[3].BytesAt(row))
			err = visit(event)
		case Relax:
			event.Rules = &Rules{}
			if err = json.Unmarshal(b.Columns[3].BytesAt(row), event.Rules); err == nil {
				err = visit(event)
			}
		case Change, Keep:
			err = rowbuffer.Each(b.Columns[3].BytesAt(row), of.rows, func(rows *batch.Batch) error {
				if rows.Len() != len(kinds) {
					return fmt.Errorf("%w: %d rows have %d kinds", errEvent, rows.Len(), len(kinds))
				}
				rows.Kinds, event.Rows = append([]byte(nil), kinds...), rows
				return visit(event)
			})
		default:
			err = fmt.Errorf("%w: unknown action %.20q", errEvent, event.Action)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (d *Decoder) define(text []byte) (of definition, err error) {
	if of, ok := d.definitions[string(text)]; ok {
		return of, nil
	}
	if d.definitions == nil || len(d.definitions) >= maxCachedDefinitions {
		d.definitions = map[string]definition{}
	}
	of.table = &Table{}
	if err = json.Unmarshal(text, of.table); err == nil {
		of.rows, err = of.table.Schema()
	}
	if err == nil {
		d.definitions[string(text)] = of
	}
	return of, err
}
