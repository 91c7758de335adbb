package local

import (
	"encoding/json"
	"maps"
	"math/big"
	"slices"
	"strings"
)

// change inserts or retracts a row, which is a JSON object.
type change struct {
	row      string
	retracts bool
}

// rowSet contains the rows that a sequence of changes leaves.
type rowSet struct {
	key    []string // nil if equal rows are counted
	counts map[string]int
	byKey  map[string]string
}

func newRowSet(key []string) *rowSet {
	return &rowSet{key: key, counts: map[string]int{}, byKey: map[string]string{}}
}

// apply applies a change, and returns its effects. With a key, a row replaces or deletes the one with the same key.
func (s *rowSet) apply(c change) (effects []change) {
	if s.key == nil {
		if s.counts[c.row] += c.weight(); s.counts[c.row] == 0 {
			delete(s.counts, c.row)
		}
		return []change{c}
	}
	key := strings.Join(valuesOf(c.row, s.key), ",")
	if old, ok := s.byKey[key]; ok {
		effects = append(effects, change{old, true})
		delete(s.byKey, key)
	}
	if !c.retracts {
		s.byKey[key], effects = c.row, append(effects, c)
	}
	return effects
}

func (c change) weight() int {
	if c.retracts {
		return -1
	}
	return 1
}

func (c change) sign() string {
	if c.retracts {
		return "-"
	}
	return "+"
}

func (s *rowSet) rows() []string {
	rows := slices.Collect(maps.Values(s.byKey))
	for row, n := range s.counts {
		rows = append(rows, slices.Repeat([]string{row}, max(n, 0))...)
	}
	slices.Sort(rows)
	return rows
}

// netChanges removes the changes that cancel each other, and puts the retractions first.
func netChanges(changes []change) (net []change) {
	counts := map[string]int{}
	for _, c := range changes {
		counts[c.row] += c.weight()
	}
	for _, retracts := range []bool{true, false} {
		for _, c := range changes {
			if c.retracts == retracts && counts[c.row]*c.weight() > 0 {
				counts[c.row], net = counts[c.row]-c.weight(), append(net, c)
			}
		}
	}
	return net
}

// fieldsOf decodes a row. It returns no fields for a record that is not an object.
func fieldsOf(row string) (fields map[string]any) {
	d := json.NewDecoder(strings.NewReader(row))
	d.UseNumber()
	if d.Decode(&fields) != nil {
		return nil
	}
	return fields
}

// valuesOf returns some fields of a row as JSON. A missing field is null, and 1.50 equals 1.5.
func valuesOf(row string, names []string) []string {
	fields, values := fieldsOf(row), make([]string, len(names))
	for i, name := range names {
		text, _ := json.Marshal(normalized(fields[name])) // it was decoded from JSON
		values[i] = string(text)
	}
	return values
}

func normalized(value any) any {
	switch v := value.(type) {
	case json.Number:
		if r, ok := new(big.Rat).SetString(v.String()); ok {
			digits, _ := r.FloatPrec()
			return json.Number(r.FloatString(digits))
		}
	case []any:
		for i := range v {
			v[i] = normalized(v[i])
		}
	case map[string]any:
		for name := range v {
			v[name] = normalized(v[name])
		}
	}
	return value
}
