package query

import (
	"bytes"
	"encoding/json"
	"fmt"

	"github.com/weirstream/weir/platform/plan/sql/query"
)

// Columns implements sqlfile.Topics. It returns the columns of typed records, or infers them from the first JSON
// records.
func (t *tables) Columns(name string) ([]query.Field, bool, error) {
	topic, ok := t.topics.Topic(t.namespace, name)
	if !ok {
		return nil, false, t.views.unread // it may be a view
	}
	t.infersColumns = true
	inferred, err := t.topics.InferColumns(t.ctx, topic)
	if err != nil {
		return nil, true, err
	}
	upserts, key, err := t.topics.Upserts(t.ctx, topic, inferred)
	if err == nil && upserts != "" && key == nil && len(inferred.Columns) > 0 {
		err = fmt.Errorf("cannot infer the primary key of table %s: %s; declare it with CREATE TABLE and PRIMARY KEY, or without a key to read every version", name, upserts)
	}
	if err != nil {
		return nil, true, err
	}
	t.keys[name] = key
	if !inferred.Typed {
		t.inferred = append(t.inferred, name)
	}
	var fields []query.Field
	var definitions []string
	for _, c := range inferred.Columns {
		fields = append(fields, query.Field{Name: c.Name, Type: c.Type})
		definitions = append(definitions, c.Name+" "+c.Type.Plain())
	}
	t.notes = append(t.notes, fmt.Sprintf("inferred schema of %s: (%s)", name, joined(definitions)))
	return fields, true, nil
}

// Key implements sqlfile.KeyedTopics.
func (t *tables) Key(name string) []string { return t.keys[name] }

func isJSONObject(value []byte) bool {
	return bytes.HasPrefix(bytes.TrimSpace(value), []byte("{")) && json.Valid(value)
}
