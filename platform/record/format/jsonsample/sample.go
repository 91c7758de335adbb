// Package jsonsample infers SQL columns from a sample of JSON records.
package jsonsample

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/weirstream/weir/platform/record/sqltype"
)

// MaxRecords is the size of a full sample.
const MaxRecords = 200

// Sample describes the first records of a topic. The zero value is empty.
type Sample struct {
	records int
	bad     int
	names   []string // in order of appearance
	kinds   map[string]sqltype.Kind
	micros  map[string]bool // the columns with a timestamp that is more precise than a millisecond
	numbers map[string]numbers
}

// Column is an inferred column.
type Column struct {
	Name string
	Type sqltype.Type
}

// Full reports whether the sample has MaxRecords records.
func (s *Sample) Full() bool { return s.records >= MaxRecords }

// Add adds a record, unless it is a tombstone or the sample is full.
func (s *Sample) Add(value []byte) {
	if len(value) == 0 || s.Full() {
		return
	}
	s.records++
	d := json.NewDecoder(bytes.NewReader(value))
	d.UseNumber()
	if token, err := d.Token(); err != nil || token != json.Delim('{') {
		s.bad++
		return
	}
	if s.kinds == nil {
		s.kinds, s.micros, s.numbers = map[string]sqltype.Kind{}, map[string]bool{}, map[string]numbers{}
	}
	for d.More() {
		name, err := d.Token()
		if err != nil {
			return
		}
		var raw json.RawMessage
		if d.Decode(&raw) != nil {
			return
		}
		s.widen(fmt.Sprint(name), raw)
	}
}

// widen changes the inferred type of a column to include one more value.
func (s *Sample) widen(name string, raw json.RawMessage) {
	known, seen := s.kinds[name]
	if !seen {
		s.names = append(s.names, name)
	}
	kind := kindOf(raw)
	if at := (time.Time{}); kind == sqltype.TimestampLTZ && at.UnmarshalJSON(raw) == nil && !at.Equal(at.Truncate(time.Millisecond)) {
		s.micros[name] = true
	}
	if kind == sqltype.BigInt || kind == sqltype.Double {
		s.numbers[name] = s.numbers[name].with(raw)
	}
	switch {
	case !seen || known == sqltype.Null:
		known = kind
	case kind == sqltype.Null || kind == known:
	case known == sqltype.BigInt && kind == sqltype.Double || known == sqltype.Double && kind == sqltype.BigInt:
		known = sqltype.Double
	default:
		known = sqltype.Varchar
	}
	s.kinds[name] = known
}

func kindOf(raw json.RawMessage) sqltype.Kind {
	switch c := raw[0]; {
	case c == 'n':
		return sqltype.Null
	case c == 't' || c == 'f':
		return sqltype.Boolean
	case c == '{' || c == '[':
		return sqltype.Row
	case c == '"':
		var text string
		if json.Unmarshal(raw, &text) == nil {
			if _, err := time.Parse(time.RFC3339Nano, text); err == nil {
				return sqltype.TimestampLTZ
			}
		}
		return sqltype.Varchar
	case bytes.ContainsAny(raw, ".eE"):
		return sqltype.Double
	}
	return sqltype.BigInt
}

// Columns returns a nullable column for each field, in order of appearance.
func (s *Sample) Columns() ([]Column, error) {
	if s.records == 0 {
		return nil, errors.New("cannot infer a schema because the topic has no records yet; define the schema with CREATE TABLE")
	}
	if s.bad > s.records/2 || len(s.names) == 0 {
		return nil, errors.New("its records are not JSON objects; define the schema with CREATE TABLE")
	}
	columns := make([]Column, len(s.names))
	for i, name := range s.names {
		t := sqltype.Type{Kind: s.kinds[name], Nullable: true}
		switch t.Kind {
		case sqltype.Row, sqltype.Null, sqltype.Varchar:
			t = sqltype.String().Null()
		case sqltype.TimestampLTZ:
			if t.Precision = 3; s.micros[name] {
				t.Precision = 6
			}
		case sqltype.BigInt, sqltype.Double:
			t = s.numbers[name].exactType().Null()
		default:
		}
		columns[i] = Column{Name: name, Type: t}
	}
	return columns, nil
}
