package views

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"sync"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/key"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/engine/operator/changelog/view"
	"github.com/weirstream/weir/platform/record/format/json"
	"github.com/weirstream/weir/platform/record/format/keytext"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/platform/store/state"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// definition is a view as one job graph defines it.
type definition struct {
	pipelines.View
	// id is the same for definitions whose checkpoints contain the same rows in the same layout.
	id string
	// KeySchema describes the key columns.
	KeySchema *schema.Schema
	// Input can have more columns than the view, and another order. positions are those of the view's columns in it.
	positions        []int
	encoder, objects *json.Encoder // of Input, and of the view's columns
	decoders         sync.Pool     // of *view.Decoder
}

func newDefinition(v pipelines.View) (*definition, error) {
	by, err := v.Input.Project(v.Key...)
	if err != nil {
		return nil, err
	}
	d := &definition{View: v, KeySchema: by, encoder: json.NewEncoder(v.Input).KeepNonFinite()}
	var names []string
	for _, c := range v.Columns {
		names, d.positions = append(names, c.Name), append(d.positions, v.Input.Index(c.Name))
	}
	visible, err := v.Input.Project(names...)
	if err != nil {
		return nil, err
	}
	d.objects = json.NewEncoder(visible).KeepNonFinite()
	d.id = fingerprint(fmt.Sprintf("%s %q %s %q %q %t %t", v.Pipeline.UID, v.Operator, v.Input, names, v.Key, v.Counted, v.TTLMs > 0))
	return d, nil
}

func fingerprint(s string) string {
	sum := sha256.Sum256([]byte(s))
	return hex.EncodeToString(sum[:8])
}

// pipelineIn returns the view's pipeline, or nil if it no longer has this definition.
func (d *definition) pipelineIn(state *catalog.State) *catalog.Pipeline {
	p, ok := state.Pipeline(d.Pipeline.UID)
	if !ok || p.Hidden() || p.Current.Graph != d.Pipeline.Current.Graph || p.Current.Number != d.Pipeline.Current.Number {
		return nil
	}
	return p
}

// WithColumns calls use with the columns of a stored row, which are those of Input.
func (d *definition) WithColumns(by, rest []byte, use func([]frame.Column)) error {
	decoder, _ := d.decoders.Get().(*view.Decoder)
	if decoder == nil {
		var err error
		if decoder, err = view.NewDecoder(&d.Config, d.Input, d.Key); err != nil {
			return err
		}
	}
	defer d.decoders.Put(decoder)
	columns, err := decoder.Decode(by, rest)
	if err != nil {
		return fmt.Errorf("cannot read a row of view %s: %w: %w", d.Name, err, catalog.ErrDamaged)
	}
	use(columns)
	return nil
}

// Encoder returns the JSON encoder of the columns of Input. It writes NaN and the infinities as strings.
func (d *definition) Encoder() *json.Encoder { return d.encoder }

// object returns a stored row as a JSON object.
func (d *definition) object(by, rest []byte) (out string, err error) {
	err = d.WithColumns(by, rest, func(columns []frame.Column) {
		visible := make([]frame.Column, len(d.positions))
		for i, position := range d.positions {
			visible[i] = columns[position]
		}
		out = string(d.objects.Append(make([]byte, 0, 128), visible, 0))
	})
	return out, err
}

func (d *definition) noKeyError() error {
	return problem.Hint(problem.Refuse(catalog.ErrInvalid, "view %s has no unique key", d.Name), "select all GROUP BY columns or the primary key in the view's query, or filter the view with SQL; an ARRAY, MAP or ROW column cannot be part of a key")
}

// parseKeys returns the canonical form of keys, without duplicates.
func (d *definition) parseKeys(texts []string) ([][]byte, error) {
	switch {
	case len(texts) > MaxKeys:
		return nil, problem.Refuse(catalog.ErrTooLarge, "the request has %d keys, but the limit is %d", len(texts), MaxKeys)
	case len(texts) > 0 && d.Counted:
		return nil, d.noKeyError()
	}
	var keys [][]byte
	seen := map[string]bool{}
	for _, text := range texts {
		k, err := keytext.Parse(d.KeySchema, text)
		if err != nil {
			return nil, err
		}
		if !seen[string(k)] {
			keys, seen[string(k)] = append(keys, k), true
		}
	}
	return keys, nil
}

// Version is a view at a committed checkpoint. It is immutable.
type Version struct {
	*definition
	// Checkpoint is zero if the pipeline has none yet.
	Checkpoint snapshot.Meta
	// Empty is true if the checkpoint does not contain the view.
	Empty bool
	// ReadyIndexes are the indexes that are complete in the checkpoint.
	ReadyIndexes []*Index

	table     *snapshot.Table
	manifest  catalog.Digest
	savepoint bool // the pipeline starts from a savepoint, and has no checkpoint yet
}

func (v *Version) isLatest(state *catalog.State) bool {
	if v == nil {
		return false
	}
	p := v.pipelineIn(state)
	return p != nil && p.Job.Restore() == v.manifest
}

// Get returns the stored value of a key, or nil if it has none or its TTL has elapsed at a time in microseconds.
func (v *Version) Get(ctx context.Context, by []byte, clock int64) ([]byte, error) {
	e, found, err := v.table.Get(ctx, key.Hash(by), by)
	if err != nil || !found || expired(&e, clock) {
		return nil, err
	}
	return e.Value, nil
}

// Clock returns the time by which the rows of a query at now expire, in microseconds.
func (v *Version) Clock(now int64) int64 { return max(now, v.Checkpoint.TakenMicros) }

func expired(e *state.Entry, clock int64) bool { return e.Expires != 0 && e.Expires <= clock }
