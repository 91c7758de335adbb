package iceberg

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/format"
	"github.com/weirstream/weir/platform/record/format/avro"
)

// made is a file of a table, with what manifests tell of it.
type made struct {
	Rows int64 `json:"rows"`
	Size int64 `json:"size"`
	// Partition has the single values of its partition, as plan.key writes them.
	Partition []byte      `json:"partition,omitempty"`
	Columns   []madeField `json:"columns"`
	Groups    []int64     `json:"groups"`

	path string
}

type madeField struct {
	ID           int    `json:"id"`
	Bytes        int64  `json:"bytes"`
	Values       int64  `json:"values"`
	Nulls        int64  `json:"nulls,omitempty"`
	Lower, Upper []byte `json:",omitempty"`
}

// values takes the single values of a partition apart; nil: one is null.
func (f *made) values() (values [][]byte) {
	for rest := f.Partition; len(rest) > 0; {
		n, size := binary.Uvarint(rest)
		if rest = rest[size:]; n == 0 {
			values = append(values, nil)
			continue
		}
		values, rest = append(values, rest[:n-1:n-1]), rest[n-1:]
	}
	return values
}

// The parts of a manifest's schema. %s are the fields of the partition.
const entrySchema = `{"type":"record","name":"manifest_entry","fields":[` +
	`{"name":"status","type":"int","field-id":0},` +
	`{"name":"snapshot_id","type":["null","long"],"default":null,"field-id":1},` +
	`{"name":"sequence_number","type":["null","long"],"default":null,"field-id":3},` +
	`{"name":"file_sequence_number","type":["null","long"],"default":null,"field-id":4},` +
	`{"name":"data_file","field-id":2,"type":{"type":"record","name":"r2","fields":[` +
	`{"name":"content","type":"int","field-id":134},` +
	`{"name":"file_path","type":"string","field-id":100},` +
	`{"name":"file_format","type":"string","field-id":101},` +
	`{"name":"partition","field-id":102,"type":{"type":"record","name":"r102","fields":[%s]}},` +
	`{"name":"record_count","type":"long","field-id":103},` +
	`{"name":"file_size_in_bytes","type":"long","field-id":104},%s` +
	`{"name":"key_metadata","type":["null","bytes"],"default":null,"field-id":131},` +
	`{"name":"split_offsets","type":["null",{"type":"array","items":"long","element-id":133}],"default":null,"field-id":132},` +
	`{"name":"equality_ids","type":["null",{"type":"array","items":"int","element-id":136}],"default":null,"field-id":135},` +
	`{"name":"sort_order_id","type":["null","int"],"default":null,"field-id":140}]}}]}`

// mapsSchema are the maps from columns to what is told of them.
func mapsSchema() string {
	var b strings.Builder
	for _, m := range []struct {
		name, value     string
		id, key, valued int
	}{
		{"column_sizes", "long", 108, 117, 118}, {"value_counts", "long", 109, 119, 120}, {"null_value_counts", "long", 110, 121, 122},
		{"nan_value_counts", "long", 137, 138, 139}, {"lower_bounds", "bytes", 125, 126, 127}, {"upper_bounds", "bytes", 128, 129, 130},
	} {
		fmt.Fprintf(&b, `{"name":"%s","type":["null",{"type":"array","logicalType":"map","items":{"type":"record","name":"k%d_v%d","fields":[`+
			`{"name":"key","type":"int","field-id":%d},{"name":"value","type":"%s","field-id":%d}]}}],"default":null,"field-id":%d},`, m.name, m.key, m.valued, m.key, m.value, m.valued, m.id)
	}
	return b.String()
}

// avroType is how a partition's values stand in manifests.
func (t typ) avroType(id int) any {
	logical := func(of, name string) any { return map[string]any{"type": of, "logicalType": name} }
	switch t.Name {
	case "boolean", "int", "long", "string":
		return t.Name
	case "date":
		return logical("int", "date")
	case "time":
		return logical("long", "time-micros")
	case "timestamp", "timestamptz":
		return map[string]any{"type": "long", "logicalType": "timestamp-micros", "adjust-to-utc": t.Name == "timestamptz"}
	case decimalType:
		return map[string]any{"type": "fixed", "name": fmt.Sprintf("decimal_%d", id), "size": t.decimalBytes(), "logicalType": decimalType, "precision": t.Precision, "scale": t.Scale}
	}
	return "bytes"
}

// avroName makes a name that Avro takes, and tells whether it is another one.
func avroName(name string) (string, bool) {
	var b strings.Builder
	for i, r := range name {
		switch {
		case r >= 'a' && r <= 'z', r >= 'A' && r <= 'Z', r == '_', i > 0 && r >= '0' && r <= '9':
			b.WriteRune(r)
		case r >= '0' && r <= '9':
			b.WriteString("_" + string(r))
		default:
			fmt.Fprintf(&b, "_x%X", r)
		}
	}
	return b.String(), b.String() != name
}

// newManifest makes one of files that are new in a snapshot.
func newManifest(m *metadata, p *prepared, snapshotID int64, files []made) ([]byte, error) {
	var body []byte
	for i := range files {
		body = appendEntry(body, p.Types, snapshotID, &files[i])
	}
	return encodeManifest(m, p, len(files), body)
}

// encodeManifest wraps encoded entries in a manifest file for the schema and partition spec of p.
func encodeManifest(m *metadata, p *prepared, entries int, body []byte) ([]byte, error) {
	_, text, err := m.schema(p.Schema)
	if err != nil {
		return nil, err
	}
	s, err := m.spec(p.Spec)
	if err != nil {
		return nil, err
	}
	fields := make([]string, len(s.Fields))
	for i, f := range s.Fields {
		name, other := avroName(f.Name)
		field := map[string]any{"name": name, "type": []any{"null", p.Types[i].avroType(f.ID)}, "default": nil, "field-id": f.ID}
		if other {
			field["iceberg-field-name"] = f.Name
		}
		b, err := json.Marshal(field)
		if err != nil {
			return nil, err
		}
		fields[i] = string(b)
	}
	specText, err := json.Marshal(s.Fields)
	if err != nil {
		return nil, err
	}
	return container(fmt.Sprintf(entrySchema, strings.Join(fields, ","), mapsSchema()), []entry{
		{"schema", string(text)}, {"schema-id", strconv.Itoa(p.Schema)}, {"partition-spec", string(specText)}, {"partition-spec-id", strconv.Itoa(p.Spec)},
		{"format-version", strconv.Itoa(formatVersion)}, {"content", "data"},
	}, entries, body)
}

const added = 1 // the status of an entry

func appendEntry(b []byte, types []typ, snapshotID int64, f *made) []byte {
	b = appendLong(b, added)
	b = appendLong(append(b, something), snapshotID)
	b = append(b, nothing, nothing) // sequence numbers are those of the snapshot
	b = appendLong(b, 0)            // rows, not what deletes some
	b = appendBytes(appendBytes(b, f.path), "PARQUET")
	for i, v := range f.values() {
		if v == nil {
			b = append(b, nothing)
			continue
		}
		b = types[i].appendAvro(append(b, something), v)
	}
	b = appendLong(appendLong(b, f.Rows), f.Size)
	about := func(of func(*madeField) (int64, []byte, bool)) {
		b = append(b, something)
		n := 0
		for i := range f.Columns {
			if _, _, ok := of(&f.Columns[i]); ok {
				n++
			}
		}
		if n > 0 {
			b = appendLong(b, int64(n))
		}
		for i := range f.Columns {
			count, bound, ok := of(&f.Columns[i])
			if !ok {
				continue
			}
			if b = appendLong(b, int64(f.Columns[i].ID)); bound != nil {
				b = appendBytes(b, bound)
			} else {
				b = appendLong(b, count)
			}
		}
		b = append(b, 0)
	}
	about(func(c *madeField) (int64, []byte, bool) { return c.Bytes, nil, true })
	about(func(c *madeField) (int64, []byte, bool) { return c.Values, nil, true })
	about(func(c *madeField) (int64, []byte, bool) { return c.Nulls, nil, true })
	b = append(b, nothing) // how many are not a number
	about(func(c *madeField) (int64, []byte, bool) { return 0, c.Lower, c.Lower != nil })
	about(func(c *madeField) (int64, []byte, bool) { return 0, c.Upper, c.Upper != nil })
	b = append(b, nothing, something)
	if len(f.Groups) > 0 {
		b = appendLong(b, int64(len(f.Groups)))
		for _, at := range f.Groups {
			b = appendLong(b, at)
		}
	}
	return append(b, 0, nothing, nothing)
}

// listed is a manifest as a snapshot's list has it.
type listed struct {
	path                                    string
	size, spec, content, sequence, least    int64
	snapshot                                int64
	addedFiles, existingFiles, deletedFiles int64
	addedRows, existingRows, deletedRows    int64
	partitions                              []summary
	key                                     []byte
}

// summary tells of the values that a manifest's files have for a part of the partition.
type summary struct {
	null         bool
	nan          *bool
	lower, upper []byte
}

// summaries are those of new files.
func summaries(types []typ, files []made) []summary {
	all := make([]summary, len(types))
	for i := range files {
		for k, v := range files[i].values() {
			all[k].null = all[k].null || v == nil
			all[k].include(types[k], v)
		}
	}
	return all
}

// include widens the bounds to contain v, unless v is nil.
func (s *summary) include(t typ, v []byte) {
	if v != nil && (s.lower == nil || t.compare(v, s.lower) < 0) {
		s.lower = v
	}
	if v != nil && (s.upper == nil || t.compare(v, s.upper) > 0) {
		s.upper = v
	}
}

const listSchema = `{"type":"record","name":"manifest_file","fields":[` +
	`{"name":"manifest_path","type":"string","field-id":500},{"name":"manifest_length","type":"long","field-id":501},` +
	`{"name":"partition_spec_id","type":"int","field-id":502},{"name":"content","type":"int","field-id":517},` +
	`{"name":"sequence_number","type":"long","field-id":515},{"name":"min_sequence_number","type":"long","field-id":516},` +
	`{"name":"added_snapshot_id","type":"long","field-id":503},{"name":"added_files_count","type":"int","field-id":504},` +
	`{"name":"existing_files_count","type":"int","field-id":505},{"name":"deleted_files_count","type":"int","field-id":506},` +
	`{"name":"added_rows_count","type":"long","field-id":512},{"name":"existing_rows_count","type":"long","field-id":513},` +
	`{"name":"deleted_rows_count","type":"long","field-id":514},` +
	`{"name":"partitions","type":["null",{"type":"array","element-id":508,"items":{"type":"record","name":"r508","fields":[` +
	`{"name":"contains_null","type":"boolean","field-id":509},{"name":"contains_nan","type":["null","boolean"],"default":null,"field-id":518},` +
	`{"name":"lower_bound","type":["null","bytes"],"default":null,"field-id":510},{"name":"upper_bound","type":["null","bytes"],"default":null,"field-id":511}]}}],"default":null,"field-id":507},` +
	`{"name":"key_metadata","type":["null","bytes"],"default":null,"field-id":519}]}`

// newList makes the list of a snapshot's manifests.
func newList(s *snapshot, manifests []listed) ([]byte, error) {
	var b []byte
	optional := func(v []byte) {
		if v == nil {
			b = append(b, nothing)
		} else {
			b = appendBytes(append(b, something), v)
		}
	}
	flag := map[bool]byte{true: 1}
	for i := range manifests {
		m := &manifests[i]
		b = appendBytes(b, m.path)
		for _, v := range []int64{m.size, m.spec, m.content, m.sequence, m.least, m.snapshot, m.addedFiles, m.existingFiles, m.deletedFiles, m.addedRows, m.existingRows, m.deletedRows} {
			b = appendLong(b, v)
		}
		if m.partitions == nil {
			b = append(b, nothing)
		} else if b = append(b, something); len(m.partitions) > 0 {
			b = appendLong(b, int64(len(m.partitions)))
		}
		for _, p := range m.partitions {
			if b = append(b, flag[p.null]); p.nan == nil {
				b = append(b, nothing)
			} else {
				b = append(b, something, flag[*p.nan])
			}
			optional(p.lower)
			optional(p.upper)
		}
		if m.partitions != nil {
			b = append(b, 0)
		}
		optional(m.key)
	}
	parent := "null"
	if s.Parent != nil {
		parent = strconv.FormatInt(*s.Parent, 10)
	}
	return container(listSchema, []entry{{"snapshot-id", strconv.FormatInt(s.ID, 10)}, {"parent-snapshot-id", parent},
		{"sequence-number", strconv.FormatInt(s.Sequence, 10)}, {"format-version", strconv.Itoa(formatVersion)}}, len(manifests), b)
}

// fieldNames finds the names of a schema's fields by their numbers: programs have given them others.
func fieldNames(v any, into map[int]string) {
	switch v := v.(type) {
	case []any:
		for _, v := range v {
			fieldNames(v, into)
		}
	case map[string]any:
		if id, ok := v["field-id"].(float64); ok {
			into[int(id)], _ = v["name"].(string)
		}
		for _, v := range v {
			fieldNames(v, into)
		}
	}
}

// readList reads the list of a snapshot's manifests, whoever has written it.
func readList(file []byte) ([]listed, error) {
	c, err := avro.ReadContainer(bytes.NewReader(file))
	if err != nil {
		return nil, err
	}
	var text any
	if err := json.Unmarshal([]byte(c.Head("avro.schema")), &text); err != nil {
		return nil, err
	}
	names := map[int]string{}
	fieldNames(text, names)
	field := func(id int, t schema.Type) schema.Field {
		if names[id] == "" {
			return schema.Field{Name: fmt.Sprint("missing ", id), Type: t.Null()}
		}
		return schema.Field{Name: names[id], Type: t}
	}
	fields := []schema.Field{field(500, schema.Of(schema.Utf8))}
	for _, id := range []int{501, 502, 517, 515, 516, 503, 504, 505, 506, 512, 513, 514} {
		fields = append(fields, field(id, schema.Of(schema.Int64).Null()))
	}
	fields = append(fields, field(507, schema.ListOf(schema.StructOf(
		field(509, schema.Of(schema.Bool)), field(518, schema.Of(schema.Bool).Null()), field(510, schema.Of(schema.Binary).Null()), field(511, schema.Of(schema.Binary).Null()))).Null()),
		field(519, schema.Of(schema.Binary).Null()))
	columns, err := schema.New(fields...)
	if err != nil {
		return nil, err
	}
	rows, err := c.Rows(columns, format.Options{}, format.Place{})
	if err != nil {
		return nil, err
	}
	var bad error
	b := batch.NewBuilder(columns)
	for err == nil {
		err = rows.Read(b, 1<<20, func(row format.BadRow) { bad = row.Why })
	}
	if !errors.Is(err, io.EOF) || bad != nil {
		return nil, errors.Join(bad, err)
	}
	return listedOf(b), nil
}

func listedOf(b *batch.Builder) []listed {
	cols := b.Rows.Columns()
	all := make([]listed, b.Len())
	for i := range all {
		m := &all[i]
		m.path = strings.Clone(cols[0].StringAt(i))
		for k, to := range []*int64{&m.size, &m.spec, &m.content, &m.sequence, &m.least, &m.snapshot, &m.addedFiles, &m.existingFiles, &m.deletedFiles, &m.addedRows, &m.existingRows, &m.deletedRows} {
			switch c := &cols[1+k]; {
			case !c.Null(i):
				*to = c.IntAt(i)
			case to == &m.addedFiles || to == &m.existingFiles:
				*to = 1 // as it is not known, there may be some
			}
		}
		bytesAt := func(c int, of int) []byte {
			if cols[c].Null(of) {
				return nil
			}
			return slices.Clone(cols[c].BytesAt(of))
		}
		m.key = bytesAt(14, i)
		parts := &cols[13]
		if parts.Null(i) {
			continue
		}
		m.partitions = []summary{}
		of := parts.Children[0].Children
		for from, to := parts.Span(i); from < to; from++ {
			s := summary{null: of[0].Bool(from)}
			if !of[1].Null(from) {
				s.nan = new(of[1].Bool(from))
			}
			if !of[2].Null(from) {
				s.lower = append([]byte{}, of[2].BytesAt(from)...)
			}
			if !of[3].Null(from) {
				s.upper = append([]byte{}, of[3].BytesAt(from)...)
			}
			m.partitions = append(m.partitions, s)
		}
	}
	return all
}
