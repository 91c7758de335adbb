package file

import (
	"context"
	"fmt"
	"net/url"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/format"
	"github.com/weirstream/weir/platform/record/format/csv"
)

// Metadata is a file metadata column. Metadata columns follow all other columns.
type Metadata string

// The supported metadata columns.
const (
	MetaPath Metadata = "file.path"
	MetaName Metadata = "file.name"
	MetaSize Metadata = "file.size"
	MetaTime Metadata = "file.modification-time"
	// MetaFolder is the column's value from a directory name, as in city=Oslo/part-0.parquet.
	MetaFolder Metadata = "folder"
)

// Check returns an error if a column cannot hold the metadata.
func (m Metadata) Check(t *schema.Type) error {
	want, ok := "", false
	switch m {
	case MetaPath, MetaName:
		want, ok = "STRING", t.Kind == schema.Utf8
	case MetaSize:
		want, ok = "BIGINT", t.Kind == schema.Int64
	case MetaTime:
		want, ok = "TIMESTAMP_LTZ(3)", t.Kind == schema.Timestamp
	case MetaFolder:
		want, ok = "a scalar type", !t.Kind.Nested()
	default:
		return fmt.Errorf("unknown file metadata %q: expected %s, %s, %s, %s or %s", m, MetaPath, MetaName, MetaSize, MetaTime, MetaFolder)
	}
	if !ok {
		return fmt.Errorf("metadata %s requires type %s, but the column has type %s", m, want, t)
	}
	return nil
}

// noPartition contains the directory names that Flink and Hive use for null.
var noPartition = map[string]bool{"__DEFAULT_PARTITION__": true, "__HIVE_DEFAULT_PARTITION__": true}

// about returns the metadata, as one row, that all rows of a file share.
func (s *Source) about(ctx context.Context, name string) ([]frame.Column, error) {
	if len(s.cfg.Metadata) == 0 {
		return nil, nil
	}
	fields := s.cfg.Schema.Fields[len(s.cfg.Schema.Fields)-len(s.cfg.Metadata):]
	columns, err := schema.New(fields...)
	if err != nil {
		return nil, err
	}
	size, changed := int64(0), time.Now()
	if name != Stdio || s.cfg.Bucket != nil {
		if size, changed, err = s.stat(ctx, name); err == nil && s.cfg.Bucket == nil {
			name, err = filepath.Abs(name)
		}
		if err != nil {
			return nil, err
		}
	}
	b := batch.NewBuilder(columns)
	for i, m := range s.cfg.Metadata {
		switch to := b.Column(i); m {
		case MetaPath:
			to.AppendString(strings.ToValidUTF8(name, "\uFFFD"))
		case MetaName:
			to.AppendString(strings.ToValidUTF8(filepath.Base(name), "\uFFFD"))
		case MetaSize:
			to.AppendInt64(size)
		case MetaTime:
			to.AppendInt64(changed.UnixMilli() * 1000)
		case MetaFolder:
			if err := folderValue(b, i, name); err != nil {
				return nil, err
			}
		}
	}
	return b.Rows.Columns(), nil
}

// folderValue appends the value of a column from the names of a file's parent directories.
func folderValue(b *batch.Builder, i int, name string) error {
	f := &b.Schema().Fields[i]
	for _, folder := range slices.Backward(strings.Split(filepath.ToSlash(filepath.Dir(name)), "/")) { // the table's own path comes last
		text, ok := partitionValue(folder, f.Name)
		if !ok {
			continue
		}
		if noPartition[text] {
			if !f.Type.Nullable && !f.Type.Kind.VarLen() { // an empty string has the same name
				return fmt.Errorf("directory %s does not specify a value for column %s, which is not nullable", folder, f.Name)
			}
			b.Column(i).AppendNull()
			return nil
		}
		if text == emptyPartition {
			text = ""
		}
		text = unescape(text)
		if f.Type.Kind == schema.Binary { // CSV would expect Base64
			b.Column(i).AppendString(text)
			return nil
		}
		one, err := schema.New(*f)
		if err != nil {
			return err
		}
		d, err := csv.NewDecoder(one, format.Options{})
		if err != nil {
			return err
		}
		value := batch.NewBuilder(one)
		if err := d.Decode(value, &format.Record{Value: []byte(`"` + strings.ReplaceAll(text, `"`, `""`) + `"`)}); err != nil {
			return fmt.Errorf("directory %s: %w", folder, err)
		}
		b.Column(i).AppendFrom(&value.Rows.Columns()[0], 0)
		return nil
	}
	return fmt.Errorf("%s is not in a partition directory of the form %s=…", name, f.Name)
}

// partitionValue returns the escaped value in the name of a directory, if it is a partition of a column.
func partitionValue(dir, column string) (string, bool) {
	name, value, ok := strings.Cut(dir, "=")
	return value, ok && (name == column || unescape(name) == column)
}

// unescape reverses appendEscaped. Other writers may not escape percent signs.
func unescape(text string) string {
	if plain, err := url.PathUnescape(text); err == nil {
		return plain
	}
	return text
}

// describe appends the metadata of a file to the rows that were read from it.
func describe(b *batch.Builder, about []frame.Column, rows int) {
	first := len(b.Schema().Fields) - len(about)
	for i := range about {
		for range rows {
			b.Column(first+i).AppendFrom(&about[i], 0)
		}
	}
}
