package views

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"slices"

	"github.com/weirstream/weir/platform/base/auth"
	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/record/format/keytext"
	"github.com/weirstream/weir/platform/store/state"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// MaxPrefixRows is the maximum number of rows in a lookup or a snapshot by key prefix.
const MaxPrefixRows = 100_000

// selector describes the rows that a caller requests. The zero value selects all rows.
type selector struct {
	keys    []string
	prefix  string
	binding auth.Binding
}

// selectorOf combines a request with the binding of the caller's session token.
func selectorOf(ctx context.Context, keys []string, prefix string) selector {
	return selector{keys, prefix, auth.From(ctx).Binding()}
}

func (s selector) all() bool { return len(s.keys) == 0 && s.prefix == "" && s.binding == nil }

// fingerprint identifies the selector in cursors.
func (s selector) fingerprint() string {
	text := fmt.Sprintf("%q", slices.Sorted(slices.Values(s.keys)))
	if s.prefix != "" || s.binding != nil {
		text += fmt.Sprintf(" %q %q", s.prefix, s.binding)
	}
	return fingerprint(text)
}

// selection is a selector in the key encoding of one definition. At most one field is set.
type selection struct {
	keys   [][]byte
	prefix []byte // of fewer columns than the key has
}

func (s selection) all() bool { return s.keys == nil && s.prefix == nil }

func (s selection) contains(by []byte) bool {
	if s.keys != nil {
		return slices.ContainsFunc(s.keys, func(k []byte) bool { return bytes.Equal(k, by) })
	}
	return bytes.HasPrefix(by, s.prefix)
}

// within reports whether outer contains every key that s can select.
func (s selection) within(outer selection) bool {
	if s.keys != nil {
		return !slices.ContainsFunc(s.keys, func(by []byte) bool { return !outer.contains(by) })
	}
	return outer.keys == nil && outer.contains(s.prefix)
}

// resolve parses a selector and enforces its binding.
func (d *definition) resolve(s selector) (requested selection, err error) {
	switch {
	case s.prefix == "":
		requested.keys, err = d.parseKeys(s.keys)
	case len(s.keys) > 0:
		err = problem.Refuse(catalog.ErrInvalid, "keys and a prefix are mutually exclusive")
	default:
		requested, err = d.parsePrefix(s.prefix)
	}
	if err != nil || s.binding == nil {
		return requested, err
	}
	bound, err := d.bind(s.binding)
	if err != nil || requested.all() {
		return bound, err
	}
	if !requested.within(bound) {
		return selection{}, problem.Hint(problem.Refuse(auth.ErrDenied, "this session token cannot read the requested rows of view %s", d.Name), "omit the keys and the prefix to read the session's own rows")
	}
	return requested, nil
}

// bind returns the rows of a binding. Columns match by name, so an edit of the view's key cannot expose other rows.
func (d *definition) bind(binding auth.Binding) (selection, error) {
	var values []json.RawMessage
	for _, column := range d.Key {
		if d.Counted || binding[column] == nil {
			break
		}
		values = append(values, binding[column])
	}
	if len(values) != len(binding) {
		return selection{}, problem.Hint(problem.Refuse(auth.ErrDenied, "this session token is bound to the columns %q, but the key of view %s is %q",
			slices.Sorted(maps.Keys(binding)), d.Name, describe(&d.View).GetKey()), "the key must start with the bound columns; list them first in the view's GROUP BY clause")
	}
	text, err := json.Marshal(values)
	if err != nil {
		return selection{}, err
	}
	return d.parsePrefix(string(text))
}

func (d *definition) parsePrefix(text string) (selection, error) {
	if d.Counted {
		return selection{}, d.noKeyError()
	}
	prefix, complete, err := keytext.Prefix(d.KeySchema, text)
	if complete {
		return selection{keys: [][]byte{prefix}}, err
	}
	return selection{prefix: prefix}, err
}

// selectKeys returns the keys to look up for a selector.
func (v *Version) selectKeys(ctx context.Context, s selector, clock int64, memory *footprint) ([][]byte, error) {
	selected, err := v.resolve(s)
	if err != nil {
		return nil, err
	}
	return v.keysOf(ctx, selected, clock, memory)
}

// keysOf returns the listed keys, or the stored keys with the prefix in ascending order.
func (v *Version) keysOf(ctx context.Context, s selection, clock int64, memory *footprint) (keys [][]byte, err error) {
	if s.prefix == nil {
		return s.keys, nil
	}
	size := 0
	err = v.scanPrefix(ctx, s.prefix, clock, memory, func(by, value []byte) error {
		if size += len(by) + len(value); size > MaxLookupBytes || len(keys) == MaxPrefixRows {
			return problem.Hint(problem.Refuse(catalog.ErrTooLarge, "the prefix matches more than %d rows or %d bytes of view %s", MaxPrefixRows, MaxLookupBytes, v.Name), "specify more key columns, or limit the rows per prefix in the view's query")
		}
		keys = append(keys, bytes.Clone(by))
		return memory.add(ctx, len(by)+overheadBytes)
	})
	slices.SortFunc(keys, bytes.Compare)
	return keys, err
}

// scanPrefix visits the unexpired rows whose keys start with prefix, in any order. Rows are stored by the hash of their key,
// so it reads the whole view unless an index matches.
func (v *Version) scanPrefix(ctx context.Context, prefix []byte, clock int64, memory *footprint, visit func(by, value []byte) error) error {
	if index, scan := v.indexFor(prefix); index != nil {
		return index.Scan(ctx, scan, clock, func(by, value []byte) error {
			if !bytes.HasPrefix(by, prefix) {
				return nil
			}
			return visit(by, value)
		})
	}
	return memory.scan(ctx, v.table, 0, math.MaxUint64, func(e state.Entry) error {
		if !bytes.HasPrefix(e.Key, prefix) || expired(&e, clock) {
			return nil
		}
		return visit(e.Key, e.Value)
	})
}

// appendSelected appends the changes of the selected keys.
func (c *commit) appendSelected(dst []change, s selection) []change {
	if s.keys != nil {
		return c.appendKeys(dst, s.keys)
	}
	for i := range c.changes {
		if s.contains(c.changes[i].key) {
			dst = append(dst, c.changes[i])
		}
	}
	return dst
}
