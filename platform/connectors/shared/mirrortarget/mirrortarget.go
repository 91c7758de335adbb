// Package mirrortarget contains the shared parts of the mirror sinks that cannot query their destination. Their input has
// passed through the operator mirrorkeys, so every table has a key and only Change affects rows:
//
//   - Mark creates or alters a table, and resumes it if it is stale. All rows and the recent deletes follow.
//   - Truncate announces that the following events delete all rows, because the key changes.
//   - Drop reports that the source no longer has the table.
//   - Expire reports that a later Mark no longer repeats some deletes.
package mirrortarget

import (
	"crypto/sha256"
	"fmt"
	"slices"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/base/lazyregexp"
	"github.com/weirstream/weir/platform/connectors/shared/mirror"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/format/json"
)

// Example returns the SQL example of a connector whose catalog has the given options.
func Example(options string) string {
	return `
CREATE CATALOG src WITH (
  'type' = 'postgres', 'url' = 'postgres://localhost:5432/shop', 'username' = 'weir', 'password' = '${secret:shop}'
);
CREATE CATALOG dst WITH (` + options + `);
CREATE DATABASE dst.shop AS DATABASE src.public INCLUDING ALL TABLES;`
}

// Fields returns the options of a spec that have one of the names.
func Fields(spec connector.Spec, names ...string) []connector.Field {
	return slices.DeleteFunc(slices.Clone(spec.Fields), func(f connector.Field) bool { return !slices.Contains(names, f.Name) })
}

// About checks the input of a sink and the name of its schema, and returns its traits.
func About(spec connector.Spec, v connector.Values, rows *schema.Schema, schemaName *lazyregexp.Regexp) (traits connector.SinkTraits, err error) {
	if rows != nil && !rows.Equal(mirror.Events) {
		err = spec.Fault(mirror.SchemaField.Name, "the input must be the source of a mirror; use CREATE DATABASE … AS DATABASE")
	} else if name := v.Text(mirror.SchemaField.Name); !schemaName.MatchString(name) {
		err = spec.Fault(mirror.SchemaField.Name, "invalid name %q: it must match %s", name, schemaName)
	}
	return connector.SinkTraits{Takes: []connector.Mode{connector.Append}, Guarantees: []connector.Guarantee{connector.ExactlyOnce}, Single: true}, err
}

var (
	specialCharacter = lazyregexp.New(`\W`)
	digestSuffix     = lazyregexp.New(`__[0-9a-f]{16}$`)
)

// Name returns prefix followed by a table's name, in at most limit bytes. A name that must be changed ends with a digest of
// the original. So does a name that looks like such a result, which keeps distinct tables apart.
func Name(prefix, table string, limit int) string {
	name := prefix + specialCharacter.ReplaceAllString(table, "_")
	if name == prefix+table && len(name) <= limit && !digestSuffix.MatchString(table) {
		return name
	}
	digest := sha256.Sum256([]byte(table))
	suffix := fmt.Sprintf("__%x", digest[:8])
	return name[:min(len(name), limit-len(suffix))] + suffix
}

var rejectedRows = schema.MustParse("table:utf8,deleted:bool,row:utf8")

// Rejections collects the rejected rows of any tables. The zero value is empty.
type Rejections struct{ rows []connector.RefusedRow }

// Add copies rejected rows of b.
func (r *Rejections) Add(table string, b *batch.Batch, rejected []connector.RefusedRow) {
	out, encoder := batch.NewBuilder(rejectedRows), json.NewEncoder(b.Schema).KeepNonFinite()
	for _, row := range rejected {
		out.Column(0).AppendString(table)
		out.Column(1).AppendBool(batch.TakesBack(b.Kind(row.Row)))
		out.Column(2).AppendBytes(encoder.Append(nil, b.Columns, row.Row))
		out.EndRow(b.Time(row.Row))
	}
	copied := out.Finish("", 0)
	defer copied.Release()
	for i, row := range rejected {
		r.rows = append(r.rows, connector.RefusedRow{Of: copied.Retain(), Row: i, Why: row.Why})
	}
}

// Err returns nil, or a *connector.Refused that is valid until Reset.
func (r *Rejections) Err() error {
	if len(r.rows) == 0 {
		return nil
	}
	return &connector.Refused{Rows: r.rows}
}

// Reset releases the rows.
func (r *Rejections) Reset() {
	for _, row := range r.rows {
		row.Of.Release()
	}
	r.rows = nil
}
