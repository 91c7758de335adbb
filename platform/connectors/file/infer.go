package file

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/connector"
	formats "github.com/weirstream/weir/platform/record/format/all"
)

// inferColumns returns the columns of the last non-empty file by name, which usually has the newest schema. All of them
// are nullable, because other files may lack a value. Formats whose files contain no schema have no columns.
func inferColumns(ctx context.Context, env connector.Env, v connector.Values) (d connector.Description, err error) {
	v = withLocalPath(v, false)
	name := FormatOf(v)
	if !formats.IsTable(name) || v.Text("path") == Stdio {
		return d, nil
	}
	place, path, err := bucketOf(env, v)
	if err != nil {
		return d, err
	}
	s := &Source{cfg: SourceConfig{Files: env.Files, Bucket: place, Path: path, Log: env.Log}, want: selectionOf(path, false)}
	files, err := s.Splits(ctx)
	if err != nil {
		return d, err
	}
	if len(files) == 0 {
		return d, fmt.Errorf("no files match %s", v.Text("path"))
	}
	for _, file := range slices.Backward(files) {
		if d, err = s.describe(ctx, name, file.ID); err != nil {
			return d, fmt.Errorf("read %s: %w", file.ID, err)
		}
		if v.Has("schema") {
			d.Options = nil
		}
		if d.Columns != nil {
			return d, nil
		}
	}
	return d, fmt.Errorf("all files that match %s are empty", v.Text("path"))
}

// describe returns the columns of a file. An empty file has none.
func (s *Source) describe(ctx context.Context, format, name string) (d connector.Description, err error) {
	f, err := s.onDisk(ctx, name)
	if err != nil {
		return d, err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	sized, err := formats.OpenFile(f)
	if err != nil || sized.Bytes == 0 {
		return d, err
	}
	table, err := formats.OpenTable(format, sized)
	if err != nil {
		return d, err
	}
	columns, err := table.Columns()
	if err != nil {
		return d, err
	}
	fields := make([]schema.Field, len(columns.Fields))
	for i, column := range columns.Fields {
		fields[i] = schema.Field{Name: column.Name, Type: column.Type.Null()}
	}
	if d.Columns, err = schema.New(fields...); err == nil {
		d.Options, err = formats.TableOptions(table)
	}
	return d, err
}
