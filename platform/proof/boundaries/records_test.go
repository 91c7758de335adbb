package boundaries

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/weirstream/weir/platform/connectors/kafka/kafkatest"
	"github.com/weirstream/weir/platform/connectors/shared/registry/registrytest"
	"github.com/weirstream/weir/platform/proof/boundaries/sample"
	"github.com/weirstream/weir/platform/proof/metamorphic/model"
)

// record is a record of a topic, in the form of the HTTP API.
type record struct {
	Key       []byte            `json:"key_base64,omitempty"`
	Value     []byte            `json:"value_base64,omitempty"`
	Tombstone bool              `json:"tombstone,omitempty"`
	Headers   map[string]string `json:"headers,omitempty"`
	Time      *time.Time        `json:"time,omitempty"`
}

// publishToTopic publishes records through the HTTP API, which must return their times and headers.
func publishToTopic(t *testing.T, records []record) endpoint {
	topic := uniqueName()
	request(t, "/weir.v1.TopicService/CreateTopic", object{"name": topic, "partitions": 1})
	for i := range records {
		records[i].Tombstone = records[i].Value == nil
	}
	request(t, "/v1/topics/"+topic+"/batch", records)
	stored := request(t, "/v1/topics/"+topic+"/records", nil)
	for _, want := range records {
		var got record
		if noError(t, stored.Decode(&got)); want.Time != nil && (got.Time == nil || !got.Time.Equal(*want.Time)) || !maps.Equal(got.Headers, want.Headers) || got.Tombstone != want.Tombstone {
			t.Errorf("the record %s was returned as %s", schemaText(want), schemaText(got))
		}
	}
	return endpoint{kind: "topic", options: options{"topic": topic, "bounded": "true"}}
}

func publishToKafka(t *testing.T, records []record) endpoint {
	broker := kafkatest.Shared(t)
	topic := broker.Topic(t, 1)
	noError(t, broker.Client(t).ProduceSync(t.Context(), mapSlice(records, func(_ int, r record) *kgo.Record {
		out := &kgo.Record{Topic: topic, Key: r.Key, Value: r.Value}
		for name, value := range r.Headers {
			out.Headers = append(out.Headers, kgo.RecordHeader{Key: name, Value: []byte(value)})
		}
		if r.Time != nil {
			out.Timestamp = *r.Time
		}
		return out
	})...).FirstErr())
	return endpoint{kind: "kafka", options: options{"brokers": broker.Address, "topic": topic, "bounded": "true"}}
}

// topicInference queries a topic without a table. The inferred types must hold the values, so a cast must change them.
func topicInference(t *testing.T, g sample.Generator) {
	instant := model.Type{Kind: model.TimestampLTZ, Precision: sample.Pick(g, 0, 3, 6)}
	tb := denseTable(g, "write json", 5, 1+g.IntN(20), instant, bigint, double, model.Of(model.Boolean), text)
	tb.rows = insertRandomly(g, tb.rows, 0, model.Row{int64(-1), int64(0), int64(1), 0.5, true, "a"})
	records := mapSlice(tb.rows, func(_ int, row model.Row) record {
		members := object{"nested": object{"c0": "a"}}
		for i, v := range row {
			if v != nil || g.OneIn(2) {
				members[columnName(i)] = json.RawMessage(model.JSON(tb.weir[i], v))
			}
		}
		if row[1] != nil {
			members["c1"] = time.UnixMicro(row[1].(int64)).UTC()
		}
		return record{Value: must(json.Marshal(members))}
	})
	want := mapSlice(tb.rows, func(_ int, row model.Row) model.Row {
		if micros, ok := row[1].(int64); ok {
			return append(row, time.UnixMicro(micros).Truncate(time.Millisecond).UnixMicro())
		}
		return append(row, nil)
	})
	sql := "SELECT c0, c1, c2, c3, c4, c5, CAST(c1 AS TIMESTAMP_LTZ(3)) FROM " + publishToTopic(t, records).options["topic"]
	outcome{rows: query(t, append(tb.weir, instant), sql)}.expect(t, sql, want, 0)
}

// recordLayout is the division of the columns c0, c1 and c2 between the key and the value of a record. The key is c1.
type recordLayout struct {
	sample.Generator
	options
	registry                    *registrytest.Server
	keyType                     model.Type
	upsert, exceptKey, inferred bool
	widened                     bool // the key has gained a field with a default, which older records lack
}

// addedField is the index of the field that a key can gain.
const addedField = 3

// encode returns some columns in a format, and registers their schema if the format has one.
func (l recordLayout) encode(format, subject string, row model.Row, columns ...int) []byte {
	types, members, fields, data := []model.Type{bigint, l.keyType, text, bigint}, []string{}, []object{}, ""
	for _, i := range columns {
		members = append(members, fmt.Sprintf(`"c%d":%s`, i, model.JSON(types[i], row[i])))
		if s, ok := row[i].(string); ok {
			fields, data = append(fields, object{"name": columnName(i), "type": "string"}), data+avroString(s)
		} else if i == addedField {
			fields, data = append(fields, object{"name": "added", "type": "long", "default": 0}), data+avroLong(row[i].(int64))
		} else {
			fields, data = append(fields, object{"name": columnName(i), "type": "long"}), data+avroLong(row[i].(int64))
		}
	}
	object, schema := "{"+strings.Join(members, ",")+"}", schemaText(object{"type": "record", "name": "R", "fields": fields})
	bare := sample.Text(l.keyType, row[1])
	switch format {
	case "": // Debezium writes objects
		return []byte(sample.Pick(l.Generator, bare, object, `{"schema":{},"payload":`+object+"}"))
	case "raw":
		return []byte(bare)
	case "csv":
		return []byte(`"` + strings.ReplaceAll(bare, `"`, `""`) + `"`)
	case "avro":
		l.options["key_schema"] = sample.Pick(l.Generator, schema, schemaText(fields[0]["type"]))
		return []byte(data)
	case "avro-confluent":
		l.options["registry"] = l.registry.URL
		return []byte(confluentHeader(l.registry.Add(subject, registrytest.Schema{Text: schema})) + data)
	}
	return []byte(object)
}

func (l recordLayout) record(row model.Row) record {
	if l.widened {
		row = append(row[:addedField:addedField], int64(0))
		key := sample.Pick(l.Generator, l.encode("avro-confluent", "earlier keys", row, 1), l.encode("avro-confluent", "keys", row, 1, addedField))
		return record{Key: key, Value: l.encode("avro-confluent", "values", row, 2, 1, 0, addedField)}
	}
	columns := map[bool][]int{true: {2, 0}, false: {2, 1, 0}}[l.exceptKey]
	return record{Key: l.encode(l.options["key_format"], "keys", row, 1), Value: l.encode(l.options["format"], "values", row, columns...)}
}

// invalidRecord returns a record that must become a dead letter.
func (l recordLayout) invalidRecord(row, other model.Row) record {
	r := l.record(row)
	switch {
	case l.widened: // no tombstone with such a key could delete the row
		r.Key, r.Value = l.encode("avro-confluent", "earlier keys", row, 1), l.encode("avro-confluent", "values", append(row, int64(1)), 2, 1, 0, addedField)
	case l.inferred && l.upsert && l.OneIn(2): // the key has gained a field
		r.Key = l.encode("avro-confluent", "later keys", append(row, int64(1)), 1, addedField)
	case l.inferred && l.upsert && !l.exceptKey && l.OneIn(2):
		r.Key = l.record(other).Key
	default:
		r.Value = r.Value[:len(r.Value)-1]
	}
	return r
}

func newRecordLayout(t *testing.T, g sample.Generator, isKafka bool) recordLayout {
	l := recordLayout{Generator: g, registry: registrytest.Start(t), keyType: sample.Pick(g, bigint, text), upsert: !g.OneIn(3)}
	l.options = options{"format": "json", "key_format": sample.Pick(g, "", "raw", "json")}
	if isKafka {
		l.exceptKey, l.inferred = g.OneIn(2), g.OneIn(2)
		l.options = options{"format": sample.Pick(g, "json", "avro-confluent"), "key_format": sample.Pick(g, "raw", "json", "csv", "avro", "avro-confluent")}
	}
	if l.inferred {
		l.options = options{"format": "avro-confluent", "key_format": "avro-confluent", "subject": "values", "key_subject": "keys"}
		l.widened = l.upsert && !l.exceptKey && g.OneIn(3)
	}
	if l.exceptKey {
		l.options["value.fields-include"] = "EXCEPT_KEY"
	}
	switch {
	case l.inferred:
	case l.upsert:
		l.options["key"] = "c1"
	case l.exceptKey:
		l.options["key.fields"] = "c1"
	}
	return l
}

// recordLayouts reads keys, tombstones and metadata with SQL. The columns are declared or inferred.
func recordLayouts(publish func(*testing.T, []record) endpoint, isKafka bool) func(*testing.T, sample.Generator) {
	return func(t *testing.T, g sample.Generator) {
		l, instant := newRecordLayout(t, g, isKafka), model.Type{Kind: model.TimestampLTZ, Precision: 6}
		keys := shuffled(g, slices.DeleteFunc(g.Values(l.keyType, false), func(v model.Value) bool { return v == "" })...)[:3]
		times := g.Values(instant, false)
		if isKafka { // it stores milliseconds, and rejects times before 1970 or in the future
			times = []model.Value{int64(0), int64(1000), g.Int64N(1e12) * 1000}
		}
		records, want := []record{l.invalidRecord(model.Row{int64(0), keys[0], "a"}, model.Row{int64(0), keys[1], "a"})}, []model.Row{}
		for id := range 10 {
			row, at := model.Row{int64(id), sample.Pick(g, keys...), g.Random(text)}, sample.Pick(g, times...)
			r, header := l.record(row), sample.Pick(g, "a", "é b", "1,2")
			r.Time, r.Headers = new(time.UnixMicro(at.(int64)).UTC()), map[string]string{"Trace-id": header}
			if l.upsert {
				want = slices.DeleteFunc(want, func(old model.Row) bool { return old[1] == row[1] })
			}
			if (l.upsert || isKafka) && g.OneIn(4) {
				r.Value = nil
			} else {
				offset := map[bool]int{true: len(records)}[isKafka]
				want = append(want, append(row, at, model.Entries{{"Trace-id", model.Binary(header)}}, model.Binary(r.Key), int64(offset)))
			}
			records = append(records, r)
		}
		types := []model.Type{bigint, l.keyType, text, instant, {Kind: model.Map, Fields: []model.Type{text, model.Of(model.Bytes)}}, model.Of(model.Bytes), bigint}
		var definitions []string
		if !l.inferred {
			definitions = (&table{weir: types[:3]}).sqlColumns()
		}
		columns := []int{0, 1, 2}
		for _, i := range g.Perm(4)[:g.IntN(5)] {
			columns = append(columns, 3+i)
			definitions = append(definitions, fmt.Sprintf("c%d %s METADATA FROM '%s' VIRTUAL", 3+i, types[3+i], []string{"timestamp", "headers", "key", map[bool]string{true: "offset", false: "partition"}[isKafka]}[i]))
		}
		e := publish(t, records).with(l.options)
		if l.inferred && l.upsert {
			e.kind = "upsert-kafka"
		} else if !l.upsert && !l.exceptKey {
			e = e.with(options{"key_format": "", "key_schema": "", "key_subject": ""})
			if l.options["format"] == "json" {
				e.options["registry"] = ""
			}
		}
		columns = shuffled(g, columns...)[g.IntN(2):]
		definition := e.createTable("t", definitions)
		out := selectFrom(t, definition, mapSlice(columns, func(_, i int) string { return columnName(i) }), mapSlice(columns, func(_, i int) model.Type { return types[i] }))
		out.expect(t, fmt.Sprint(columns, definition), pick(want, columns...), 1)
	}
}
