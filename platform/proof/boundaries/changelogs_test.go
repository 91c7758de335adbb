package boundaries

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/avro"

	"github.com/weirstream/weir/platform/connectors/shared/registry/registrytest"
	"github.com/weirstream/weir/platform/proof/boundaries/sample"
	"github.com/weirstream/weir/platform/proof/metamorphic/model"
	"github.com/weirstream/weir/platform/record/format"
)

// changelog writes events as a CDC tool does.
type changelog struct {
	sample.Generator
	*table
	// keyed allows incomplete before images. remembers also allows placeholders that only the previous row resolves.
	keyed, remembers bool
	avro             avroType
}

func (c changelog) image(row model.Row) string {
	if row == nil {
		return "null"
	}
	return jsonWriter{Generator: c.Generator}.object("c", c.outside, row)
}

// old returns the previous values of the changed columns.
func (c changelog) old(e event) string {
	if e.before == nil || e.after == nil {
		return "null"
	}
	var members []string
	for i, v := range e.before {
		if model.Text(v) != model.Text(e.after[i]) {
			members = append(members, fmt.Sprintf(`"c%d":%s`, i, jsonWriter{Generator: c.Generator}.value(c.outside[i], v)))
		}
	}
	return "{" + strings.Join(members, ",") + "}"
}

// logged returns an event as PostgreSQL logs it, without unchanged large values and perhaps without the old row.
func (c changelog) logged(e event) event {
	before, after := e.before, slices.Clone(e.after)
	sameKey := before != nil && after != nil && model.Key(before[1]) == model.Key(after[1])
	partial := c.keyed && before != nil && c.OneIn(2)
	for i := 2; i < len(after) && before != nil && (!partial || sameKey && c.remembers); i++ {
		isTime := sample.AnyType(c.outside[i], func(t model.Type) bool { return t.Is(model.Date, model.Time, model.Timestamp) })
		if placeholder := toastPlaceholder(c.outside[i]); placeholder != nil && !isTime && after[i] != nil && model.Text(after[i]) == model.Text(before[i]) {
			after[i] = placeholder
		}
	}
	if partial && sameKey {
		before = nil
	} else if partial {
		before = keyOnly(before)
	}
	return event{before, after}
}

// changelogFormat describes the records of a format. An invalid record can contain %s for a valid row.
type changelogFormat struct {
	write            func(c changelog, e event) []string
	ignored, invalid []string
}

var changelogFormats = map[string]changelogFormat{
	"debezium-json": {
		write: func(c changelog, e event) []string {
			op, e := e.either(sample.Pick(c.Generator, "c", "r"), "u", "d"), c.logged(e)
			if c.OneIn(2) {
				return []string{fmt.Sprintf(`{"before":%s,"after":%s,"source":{"op":"x"},"op":%q,"ts_ms":1}`, c.image(e.before), c.image(e.after), op)}
			}
			payload := object{"op": op}
			for i, row := range []model.Row{e.before, e.after} {
				if row != nil {
					payload[[]string{"before", "after"}[i]] = connectRow(c.Generator, "c", c.outside, row)
				}
			}
			return []string{string(withConnectSchema(c.outside, payload))}
		},
		ignored: []string{`{"op":"m","message":{"prefix":"a"}}`},
		invalid: []string{
			`%s`, `{"op":"x","after":%s}`, `{"op":"c","before":%s}`, `{"op":"d","before":null,"after":null,"x":%s}`, `{"op":"u","before":%s,"after":null}`,
			`{"op":"u","before":%s,"after":{"c0":"x"}}`, `{"after":%s}`, `{"op":"c","after":[%s]}`, `{"schema":null,"payload":%s}`,
		},
	},
	"changelog-json": {
		write: func(c changelog, e event) (records []string) {
			if e.before != nil {
				records = append(records, fmt.Sprintf(`{"op":%q,"data":%s}`, e.either("", "-U", "-D"), c.image(e.before)))
			}
			if e.after != nil {
				records = append(records, fmt.Sprintf(`{"data":%s,"op":%q}`, c.image(e.after), e.either("+I", "+U", "")))
			}
			return records
		},
		invalid: []string{`%s`, `{"op":"I","data":%s}`, `{"data":%s}`, `{"op":"-D","row":%s}`},
	},
	"maxwell-json": {
		write: func(c changelog, e event) []string {
			op := e.either(sample.Pick(c.Generator, "insert", "bootstrap-insert"), "update", "delete")
			return []string{fmt.Sprintf(`{"table":"t","type":%q,"data":%s,"old":%s}`, op, c.image(e.row()), c.old(e))}
		},
		ignored: []string{`{"type":"bootstrap-start","data":{}}`, `{"type":"bootstrap-complete","data":{}}`, `{"type":"table-alter","sql":"ALTER TABLE t"}`},
		invalid: []string{`%s`, `{"type":"replace","data":%s}`, `{"type":"delete","old":%s}`, `{"type":"insert","data":[%s]}`},
	},
	"canal-json": {
		write: func(c changelog, e event) []string {
			op := e.either(sample.Pick(c.Generator, "INSERT", "INIT"), "UPDATE", "DELETE")
			rows, old := c.image(e.row()), c.old(e)
			if op == "UPDATE" && c.OneIn(2) { // a second row of the statement, which is unchanged
				rows, old = rows+", "+rows, old+", {}"
			}
			return []string{fmt.Sprintf(`{"data":[%s],"isDdl":false,"old":%s,"type":%q}`, rows, e.either("null", "["+old+"]", "null"), op)}
		},
		ignored: []string{`{"data":null,"isDdl":true,"sql":"CREATE TABLE t","type":"CREATE"}`, `{"data":null,"type":"QUERY"}`, `{"data":[],"type":"INSERT"}`},
		invalid: []string{`%s`, `{"type":"UPSERT","data":[%s]}`, `{"data":[%s]}`, `{"type":"INSERT","data":[%s,{"c0":"x"}]}`, `{"type":"INSERT","data":%s}`, `{"type":"DELETE","old":[%s]}`},
	},
	"debezium-avro-confluent": {
		write: func(c changelog, e event) []string {
			datum := object{"op": e.either("c", "u", "d"), "before": nil, "after": nil}
			if e = c.logged(e); e.before != nil {
				datum["before"] = c.avro.datum(e.before)
			}
			if e.after != nil {
				datum["after"] = c.avro.datum(e.after)
			}
			return []string{string(must(must(avro.Parse(schemaText(avroEnvelope(c.avro.wire)))).AppendEncode([]byte(confluentHeader(schemaID)), datum)))}
		},
		ignored: []string{withoutImages("m")},
		invalid: []string{`%s`, withoutImages("c"), withoutImages("u"), withoutImages("d"), withoutImages("x")},
	},
}

func withoutImages(op string) string {
	return confluentHeader(schemaID) + avroLong(0) + avroLong(0) + avroString(op)
}

// medium carries a changelog to Weir.
type medium int

const (
	inMemory medium = iota
	inFiles
	inKafka // with tombstones, which compaction can leave without their events
)

// changelogs checks that the events of a table, between invalid and irrelevant ones, result in its final rows.
func changelogs(m medium) func(*testing.T, sample.Generator) {
	return func(t *testing.T, g sample.Generator) {
		names := slices.DeleteFunc(slices.Sorted(maps.Keys(changelogFormats)), func(name string) bool { return m == inFiles && strings.Contains(name, "avro") })
		name := sample.Pick(g, names...)
		f, tb := changelogFormats[name], keyedTable(g, "read "+name, 12)
		c := changelog{g, tb, g.OneIn(2), m != inMemory, (&avroGenerator{Generator: g}).record("c", tb.outside, true)}
		events, want := history(g, tb)
		var records []record
		for _, e := range events {
			key := []byte(`{"c1":` + model.JSON(tb.outside[1], e.row()[1]) + "}")
			hasTombstone := m == inKafka && e.after == nil
			if compacted := hasTombstone && c.keyed && g.OneIn(2); !compacted {
				records = append(records, mapSlice(f.write(c, e), func(_ int, value string) record { return record{Key: key, Value: []byte(value)} })...)
			}
			if hasTombstone {
				records = append(records, record{Key: key})
			}
		}
		for _, value := range f.ignored {
			records = insertRandomly(g, records, 0, record{Value: []byte(value)})
		}
		// After a dead letter, the placeholders of its key would become dead letters too.
		invalid := record{Value: []byte(strings.Replace(sample.Pick(g, f.invalid...), "%s", c.image(tb.rows[0]), 1))}
		if records = append(records, invalid); m == inMemory {
			records = insertRandomly(g, records[:len(records)-1], 0, invalid)
		}
		values := mapSlice(records, func(_ int, r record) []byte { return r.Value })
		c.read(t, m, name, records, values).expect(t, fmt.Sprintf("%s %v, keyed %t, invalid %q: %q", name, tb.weir, c.keyed, invalid.Value, values), want, 1)
		if m == inMemory && (name == "debezium-json" || name == "changelog-json") {
			checkWrittenChangelog(t, g, name)
		}
	}
}

func (c changelog) read(t *testing.T, m medium, name string, records []record, values [][]byte) outcome {
	o, settings, key := options{"format": name}, format.Options{}, []int(nil)
	if c.keyed {
		o["key"], settings.Key, key = "c1", []string{"c1"}, []int{1}
	}
	writer := schemaText(avroEnvelope(c.avro.writer))
	switch all := []int{0, 1, 2, 3, 4}; m {
	case inFiles:
		half := len(values) / 2 * len(key) // without a key, files are read concurrently
		return readWithSQL(t, directory(t, o, map[string][]byte{"1": bytes.Join(values[:half], []byte("\n")), "2": bytes.Join(values[half:], []byte("\n"))}), c.table, all)
	case inKafka:
		if strings.Contains(name, "avro") {
			r := registrytest.Start(t)
			r.Add("rows-value", registrytest.Schema{Text: writer})
			o["registry"] = r.URL
		}
		return readWithSQL(t, publishToKafka(t, records).with(o), c.table, all)
	}
	if strings.Contains(name, "avro") {
		settings.Schemas = registry{ID: schemaID, Kind: "AVRO", Text: writer}
	}
	return decodeRecords(name, settings, c.schema(), values).materialize(key...)
}

// checkWrittenChangelog checks that the events of a sink result in the final rows of a table.
func checkWrittenChangelog(t *testing.T, g sample.Generator, name string) {
	tb, e := keyedTable(g, "write "+name, 8), directory(t, options{"format": name}, nil)
	events, want := history(g, tb)
	out := e.apply(t, tb.schema(), changesOf(events, false))
	for line := range bytes.Lines(bytes.Join(readFiles(e.options["path"]), nil)) {
		var envelope struct {
			Op                  string
			Data, Before, After json.RawMessage
		}
		noError(t, json.Unmarshal(line, &envelope))
		switch envelope.Op[0] {
		case '-':
			envelope.Before = envelope.Data
		case '+':
			envelope.After = envelope.Data
		}
		parse := func(image json.RawMessage) model.Row {
			if len(image) == 0 || string(image) == "null" {
				return nil
			}
			return must(model.ParseJSON(tb.outside, image))
		}
		out.changes = append(out.changes, changesOf([]event{{parse(envelope.Before), parse(envelope.After)}}, false)...)
	}
	out.materialize().expect(t, "write "+name, want, 0)
}
