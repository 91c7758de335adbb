package query

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/weirstream/weir/platform/plan/sql/query"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/jetstream"
	"github.com/weirstream/weir/platform/record/sqltype"
)

// Limits on the records that are sampled to infer the columns of a topic.
const (
	sampleRecords = 200
	sampleTime    = 2 * time.Second
)

var errEnough = errors.New("enough")

// Columns implements sqlfile.Topics. It returns the columns of typed records, or infers them from the first JSON
// records.
func (t *tables) Columns(name string) ([]query.Field, bool, error) {
	topic, ok := t.topics.Topic(t.namespace, name)
	if !ok {
		return nil, false, t.views.unread // it may be a view
	}
	ctx, cancel := context.WithTimeout(t.ctx, sampleTime)
	defer cancel()
	var s sample
	err := jetstream.Read(ctx, t.topics.Conn(), topic, jetstream.ReadOptions{Bound: connector.UntilEnd}, func(f jetstream.Found) error {
		if f.Reason == "" && f.Schema != nil {
			s.typed = f
			return errEnough
		}
		if len(f.Value) == 0 { // a tombstone
			return nil
		}
		s.add(f.Value)
		if s.records >= sampleRecords {
			return errEnough
		}
		return nil
	})
	if err != nil && !errors.Is(err, errEnough) && !errors.Is(err, context.DeadlineExceeded) {
		return nil, true, fmt.Errorf("cannot sample the records of topic %s: %w", name, err)
	}
	fields, err := s.fields()
	if err != nil {
		return nil, true, fmt.Errorf("topic %s: %w", name, err)
	}
	if s.typed.Schema == nil {
		t.inferred = append(t.inferred, name)
	}
	var said []string
	for _, f := range fields {
		said = append(said, f.Name+" "+f.Type.Plain())
	}
	t.notes = append(t.notes, fmt.Sprintf("inferred schema of %s: (%s)", name, joined(said)))
	return fields, true, nil
}

// sample describes the first records of a topic.
type sample struct {
	typed   jetstream.Found
	records int
	bad     int
	names   []string // in order of appearance
	kinds   map[string]sqltype.Kind
	micros  map[string]bool // the columns with a timestamp that is more precise than a millisecond
}

func (s *sample) add(value []byte) {
	s.records++
	d := json.NewDecoder(bytes.NewReader(value))
	d.UseNumber()
	if token, err := d.Token(); err != nil || token != json.Delim('{') {
		s.bad++
		return
	}
	if s.kinds == nil {
		s.kinds, s.micros = map[string]sqltype.Kind{}, map[string]bool{}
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
		s.see(fmt.Sprint(name), raw)
	}
}

// see widens the inferred type of a column to include one more value.
func (s *sample) see(name string, raw json.RawMessage) {
	known, seen := s.kinds[name]
	if !seen {
		s.names = append(s.names, name)
	}
	kind := kindOf(raw)
	if at := (time.Time{}); kind == sqltype.TimestampLTZ && at.UnmarshalJSON(raw) == nil && !at.Equal(at.Truncate(time.Millisecond)) {
		s.micros[name] = true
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

func isJSONObject(value []byte) bool {
	return bytes.HasPrefix(bytes.TrimSpace(value), []byte("{")) && json.Valid(value)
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

func (s *sample) fields() ([]query.Field, error) {
	if s.typed.Schema != nil {
		var out []query.Field
		for _, f := range s.typed.Schema.Fields {
			if t, err := sqltype.FromColumn(f.Type); err == nil { // nested columns are not read yet
				out = append(out, query.Field{Name: f.Name, Type: t})
			}
		}
		return out, nil
	}
	if s.records == 0 {
		return nil, errNothing
	}
	if s.bad > s.records/2 || len(s.names) == 0 {
		return nil, errors.New("its records are not JSON objects; define the schema with CREATE TABLE")
	}
	var out []query.Field
	for _, name := range s.names {
		t := sqltype.Type{Kind: s.kinds[name], Nullable: true}
		switch t.Kind {
		case sqltype.Row:
			continue // parts of values are not read yet
		case sqltype.Null, sqltype.Varchar:
			t = sqltype.String().Null()
		case sqltype.TimestampLTZ:
			if t.Precision = 3; s.micros[name] {
				t.Precision = 6
			}
		}
		out = append(out, query.Field{Name: name, Type: t})
	}
	return slices.Clip(out), nil
}
