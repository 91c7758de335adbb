// Package stateedit sets and deletes keys in the state of a savepoint. The changes become new segments on top of the
// existing ones, which are not rewritten.
package stateedit

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/weirstream/weir/abi/key"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator/aggregation/groupagg"
	"github.com/weirstream/weir/platform/engine/operator/function/udf"
	"github.com/weirstream/weir/platform/migrate"
	jsonformat "github.com/weirstream/weir/platform/record/format/json"
	"github.com/weirstream/weir/platform/service/savepoints"
	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/platform/store/state"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// Options select the state to edit.
type Options struct {
	Operator string // empty means the only operator with keyed state
	// State is the state of a function. If it is empty, Set uses the only state, and Delete removes all states and timers.
	State  string
	Delete bool   // rows name keys to delete, instead of keys and their new values
	Dir    string // an empty directory for temporary files
}

// Edit is one change of one operator's state. Call Add for each row, then Apply, and finally Close.
type Edit struct {
	savepoint *savepoints.Unpacked
	options   Options
	operator  *jobgraph.Operator
	key       *projection
	value     encoder // nil when deleting
	rows      *partitions
	// IsBinary reports whether a column of the query has a binary type, if the type is known. Fill it before calling Add.
	IsBinary map[string]bool
	// Rows counts the rows that were added. Deleted and Missing count the keys to delete with and without state.
	Rows, Deleted, Missing uint64
}

// New starts an edit of a savepoint.
func New(savepoint *savepoints.Unpacked, o Options) (*Edit, error) {
	op, err := findOperator(savepoint.Graph, o.Operator)
	if err != nil {
		return nil, err
	}
	if err := checkOperator(savepoint.Graph, op, o.State); err != nil {
		return nil, fmt.Errorf("operator %s: %w", op.ID, err)
	}
	if o.State != "" || !o.Delete {
		if o.State, err = findState(op, o.State); err != nil {
			return nil, err
		}
	}
	return &Edit{IsBinary: map[string]bool{}, savepoint: savepoint, options: o, operator: op, rows: &partitions{dir: o.Dir}}, nil
}

func findOperator(g *jobgraph.Graph, id string) (*jobgraph.Operator, error) {
	var ids []string
	var found []*jobgraph.Operator
	for _, op := range g.Operators() {
		if len(op.State) == 0 {
			continue
		}
		if op.Kind == groupagg.Kind || checkOperator(g, op, "") == nil {
			ids = append(ids, op.ID)
		}
		if id == "" || id == op.ID {
			found = append(found, op)
		}
	}
	switch {
	case len(found) == 1:
		return found[0], nil
	case len(ids) == 0:
		return nil, errors.New("the pipeline has no keyed state that can be edited")
	}
	return nil, fmt.Errorf("select one of these operators with --operator: %s", strings.Join(ids, ", "))
}

func checkOperator(g *jobgraph.Graph, op *jobgraph.Operator, stateName string) error {
	switch {
	case op.Kind == groupagg.Kind:
		return checkAggregate(g, op, stateName)
	case op.Kind != udf.Kind || op.Broadcasts() || len(op.Key) == 0:
		return errors.New("only the state of GROUP BY aggregations in SQL and of keyed functions can be edited")
	case udf.Awaits(op):
		return errors.New("cannot edit the state of a workflow or of a function that calls endpoints, because that state contains unprocessed rows")
	}
	return nil
}

// bind matches the query's columns to the key and the state.
func (e *Edit) bind(columns []string) (err error) {
	op := e.operator
	for i, name := range columns {
		if slices.Contains(columns[:i], name) {
			return fmt.Errorf("the query returns column %s twice", name)
		}
	}
	if e.key, err = keyProjection(op, columns); err != nil {
		return err
	}
	for _, f := range e.key.schema.Fields { // in JSON, bytes are strings too
		if binary, known := e.IsBinary[f.Name]; known && binary != (f.Type.Kind == schema.Binary) {
			return fmt.Errorf("key column %s must be converted with CAST, because only one of the query and the state uses a binary type for it; the key is %s", f.Name, e.key.schema)
		}
	}
	switch {
	case e.options.Delete && len(columns) > len(e.key.at):
		err = fmt.Errorf("the query must return only the key: %s", e.key.schema)
	case e.options.Delete:
	case op.Kind == groupagg.Kind:
		e.value, err = aggregateEncoder(op, columns)
	default:
		e.value, err = functionEncoder(op, e.options.State, columns)
	}
	return err
}

func findState(op *jobgraph.Operator, name string) (string, error) {
	var names []string
	for _, s := range op.State {
		names = append(names, s.Name)
	}
	switch {
	case slices.Contains(names, name):
		return name, nil
	case name == "" && (len(names) == 1 || op.Kind == groupagg.Kind):
		return names[0], nil
	}
	return "", fmt.Errorf("select one of these states with --state: %s", strings.Join(names, ", "))
}

// Add adds a row of JSON values. All rows must have the same columns.
func (e *Edit) Add(columns []string, values []json.RawMessage) error {
	if e.Rows++; e.Rows == 1 {
		if err := e.bind(columns); err != nil {
			return err
		}
	}
	if len(values) != len(columns) {
		return fmt.Errorf("a row has %d values, but %d were expected", len(values), len(columns))
	}
	if err := e.add(values); err != nil {
		return fmt.Errorf("row %.100s: %w", values, err)
	}
	return nil
}

func (e *Edit) add(values []json.RawMessage) error {
	columns, err := e.key.decode(values)
	if err != nil {
		return err
	}
	k := key.AppendRow(nil, columns, 0)
	if len(k) > state.MaxKeyBytes {
		return fmt.Errorf("the key is %d bytes long, but the limit is %d", len(k), state.MaxKeyBytes)
	}
	var value []byte
	if e.value != nil {
		if value, err = e.value(values); err != nil {
			return err
		}
	}
	return e.rows.add(k, value)
}

// Apply adds the changes to the savepoint's manifest.
func (e *Edit) Apply(ctx context.Context) error {
	if e.Rows == 0 {
		return errors.New("the query returned no rows")
	}
	g, m := e.savepoint.Graph, e.savepoint.Manifest
	if err := migrate.CheckConverted(e.operator, m); err != nil {
		return err
	}
	g.EditedState = true
	var segments []snapshot.SegmentRef
	for p := range partitionCount {
		entries, err := e.rows.read(p, e.options.State)
		if err == nil && e.options.Delete {
			entries, err = e.tombstones(ctx, groupsOf(p), entries)
		} else if err == nil {
			err = e.checkUnique(entries)
		}
		if err != nil {
			return err
		}
		id := snapshot.PartID{Pipeline: m.Meta.Pipeline, Checkpoint: m.Meta.Checkpoint, Worker: "edit"}
		part, err := snapshot.WritePart(ctx, e.savepoint.Blobs, id, []snapshot.OperatorSnapshot{{Operator: e.operator.ID, Groups: groupsOf(p), Keyed: entries}})
		if err != nil {
			return err
		}
		segments = append(segments, part.Operators[0].Segments...)
	}
	i, found := slices.BinarySearchFunc(m.Operators, e.operator.ID, func(o snapshot.OperatorState, id string) int { return strings.Compare(o.Operator, id) })
	if !found {
		m.Operators = slices.Insert(m.Operators, i, snapshot.OperatorState{Operator: e.operator.ID})
	}
	m.Operators[i].Segments = append(m.Operators[i].Segments, segments...)
	return nil
}

func (e *Edit) checkUnique(entries sortedEntries) error {
	for i := 1; i < len(entries); i++ {
		if bytes.Equal(entries[i].Key, entries[i-1].Key) {
			text, err := jsonformat.KeyText(e.key.schema, entries[i].Key)
			return errors.Join(fmt.Errorf("the query returns key %.200s more than once", text), err)
		}
	}
	return nil
}

// tombstones returns a tombstone for each entry and timer of the keys.
func (e *Edit) tombstones(ctx context.Context, groups snapshot.Groups, keys sortedEntries) (out sortedEntries, err error) {
	if len(keys) == 0 {
		return nil, nil
	}
	reader, err := snapshot.OpenReader(ctx, e.savepoint.Blobs, e.savepoint.Manifest, e.operator.ID, groups)
	if err != nil {
		return nil, err
	}
	for _, k := range slices.CompactFunc(keys, func(a, b state.Entry) bool { return bytes.Equal(a.Key, b.Key) }) {
		before := len(out)
		err := reader.Hash(ctx, k.Hash, func(stored state.Entry) error {
			if bytes.Equal(stored.Key, k.Key) && (k.State == "" || k.State == stored.State) {
				out = append(out, state.Entry{Hash: k.Hash, State: strings.Clone(stored.State), Key: k.Key, Sub: bytes.Clone(stored.Sub), Tombstone: true})
			}
			return nil
		})
		if err != nil {
			return nil, err
		}
		if len(out) == before {
			e.Missing++
		} else {
			e.Deleted++
		}
	}
	out.sort()
	return out, nil
}

// Close closes the temporary files.
func (e *Edit) Close() error { return e.rows.close() }
