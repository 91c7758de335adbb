package avro

import (
	"bytes"
	stdbinary "encoding/binary"
	"fmt"
	"slices"
	"strings"

	"github.com/weirstream/weir/abi/key"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/format"
)

// keyCheck rejects the records of a keyed table whose framed key has other fields than the table's key schema. Records that
// differ only in an added field would overwrite each other, and a tombstone without a field would miss its row.
type keyCheck struct {
	format.Changes
	reader   *Type
	registry format.Schemas
	versions map[int32]keyVersion // by schema ID

	keys *Decoder // nil if keys are not compared with values
	key  *batch.Builder

	inKey, inValue []byte // buffers for comparing a column
}

type keyVersion struct {
	rejection *format.Error
	missing   []string // the reader's fields that the version lacks
}

// CheckKeys returns a decoder that compares the key of each record with the reader schema in the options. columns are the key
// columns if upserts take them from the value and tombstones from the key, and otherwise nil.
func CheckKeys(rows format.Changes, columns *schema.Schema, o format.Options) (_ format.Changes, err error) {
	c := &keyCheck{Changes: rows, registry: o.Schemas, versions: map[int32]keyVersion{}}
	if c.reader, err = Parse(o.Schema); err == nil && columns != nil {
		c.key = batch.NewBuilder(columns)
		c.keys, err = NewDecoder(columns, o, true)
	}
	return c, err
}

// DecodeChanges implements format.Changes.
func (c *keyCheck) DecodeChanges(b *batch.Builder, rec *format.Record) ([]batch.Kind, error) {
	if len(rec.Key) < frameBytes || rec.Key[0] != frameMagic {
		return c.Changes.DecodeChanges(b, rec)
	}
	id := int32(stdbinary.BigEndian.Uint32(rec.Key[1:]))
	version, known := c.versions[id]
	if !known {
		s, err := c.registry.Find(id)
		if err != nil {
			return nil, err
		}
		version = c.compare(s)
		c.versions[id] = version
	}
	if version.rejection != nil {
		return nil, version.rejection
	}
	row := b.Column(0).Len()
	kinds, err := c.Changes.DecodeChanges(b, rec)
	if err == nil && c.keys != nil && len(kinds) > 0 {
		if err = c.checkValues(b, row, rec.Key, version.missing); err != nil {
			b.Rows.Truncate(row)
			return nil, err
		}
	}
	return kinds, err
}

func (c *keyCheck) compare(s format.Schema) keyVersion {
	writer, err := ParseRegistered(s)
	if err != nil {
		return keyVersion{rejection: &format.Error{Reason: fmt.Sprintf("cannot parse key schema %d: %v", s.ID, err)}}
	}
	added := writer.fieldsNotIn(c.reader)
	if len(added) == 0 {
		return keyVersion{missing: c.reader.fieldsNotIn(writer)}
	}
	return keyVersion{rejection: &format.Error{Reason: fmt.Sprintf("key schema %d has fields that the table's key schema lacks (%s), so different rows could overwrite each other; "+
		"if the key is inferred, apply the script again with --backfill; otherwise, update or remove key_schema", s.ID, strings.Join(added, ", "))}}
}

// checkValues returns an error unless the key columns of a row equal its record key, in which missing fields have defaults.
func (c *keyCheck) checkValues(b *batch.Builder, row int, recordKey []byte, missing []string) error {
	defer c.key.Reset()
	if err := c.keys.Decode(c.key, &format.Record{Value: recordKey}); err != nil {
		return err
	}
	keys := c.key.Rows.Columns()
	for i, f := range c.key.Schema().Fields {
		at := b.Schema().Index(f.Name)
		c.inKey, c.inValue = key.AppendColumn(c.inKey[:0], &keys[i], 0, key.Inner), key.AppendColumn(c.inValue[:0], b.Rows.View(at), row, key.Inner)
		switch {
		case bytes.Equal(c.inKey, c.inValue):
		case !slices.Contains(missing, f.Name):
			return &format.Error{Column: f.Name, Reason: "this key column differs between the record's key and its value, so the row could overwrite another; " +
				"if the schema has changed, apply the script again with --backfill, or set value.fields-include = EXCEPT_KEY"}
		default:
			return &format.Error{Column: f.Name, Reason: "the record's key lacks this key column and its value is not the default, so a tombstone could not delete the row; " +
				"declare the columns and the primary key that the records have"}
		}
	}
	return nil
}

// keepUnknownSymbols removes the enum defaults of a key's reader schema, because they would make different keys equal.
func (t *Type) keepUnknownSymbols() {
	for _, f := range append([]Field{{Type: t}}, t.Fields...) {
		for _, branch := range append([]*Type{f.Type}, f.Type.Branches...) {
			branch.Default = ""
		}
	}
}
