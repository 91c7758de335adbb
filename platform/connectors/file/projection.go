package file

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/base/memory"
	"github.com/weirstream/weir/platform/connectors/shared/projection"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/format"
	formats "github.com/weirstream/weir/platform/record/format/all"
)

// Project implements connector.SourceHooks.Project.
func (s *Source) Project(columns *schema.Schema) connector.Projection {
	if s.cfg.Rows == nil && (&textLayout{cfg: &s.cfg, options: s.cfg.Text.Said}).Project(columns) == nil {
		return nil
	}
	var file connector.Projector
	var project connector.Projection
	return func(r *connector.Raw) *batch.Batch {
		if r.File != nil && r.File != file {
			file, project = r.File, r.File.Project(columns)
		}
		if r.File == nil || project == nil {
			return nil
		}
		return project(r)
	}
}

// Recover implements connector.SourceHooks.Recover. It reads the header and the metadata of the record's file.
func (s *Source) Recover(ctx context.Context, record *connector.Raw) error {
	if s.cfg.Rows != nil || record.Topic == Stdio {
		return errors.New("only the records of text files can be replayed")
	}
	if s.cfg.Text.Format != "csv" && len(s.cfg.Metadata) == 0 {
		record.File = &textLayout{cfg: &s.cfg, options: s.cfg.Text.Said}
		return nil
	}
	r, err := s.open(ctx, record.Topic, nil, 0)
	if err != nil {
		return fmt.Errorf("read the start of file %s: %w", record.Topic, err)
	}
	record.File = r.textLayout()
	return r.Close()
}

// textLayout decodes the records of one text file.
type textLayout struct {
	cfg      *SourceConfig
	options  format.Options
	metadata []frame.Column
}

func (r *reader) textLayout() *textLayout {
	if r.layout == nil {
		r.layout = &textLayout{&r.source.cfg, r.text.Said(), r.about}
	}
	return r.layout
}

// Project implements connector.Projector.
func (l *textLayout) Project(columns *schema.Schema) connector.Projection {
	layout := projection.Layout{Rows: l.cfg.Records, Value: l.cfg.Records, Format: l.cfg.Text.Format, Options: l.options, NewDecoder: formats.NewDecoder}
	layout.Options.Encoding = "" // the record is in UTF-8
	return l.cfg.withMetadata(columns, l.metadata, layout.Project)
}

// withMetadata returns a projection that takes the metadata columns from a file's metadata, and decodes the others.
func (c *SourceConfig) withMetadata(columns *schema.Schema, metadata []frame.Column, project func(*schema.Schema) connector.Projection) connector.Projection {
	stored := projection.Columns(columns, c.Records.Names())
	if stored == nil {
		return nil
	}
	decode := project(stored)
	if decode == nil || stored.Len() == columns.Len() {
		return decode
	}
	rows := batch.NewBuilder(columns)
	return func(r *connector.Raw) *batch.Batch {
		b := decode(r)
		if b == nil {
			return nil
		}
		defer b.Release()
		for row := range b.Len() {
			for i, f := range columns.Fields {
				if i < stored.Len() {
					rows.Column(i).AppendFrom(&b.Columns[i], row)
				} else {
					rows.Column(i).AppendFrom(&metadata[c.Schema.Index(f.Name)-c.Records.Len()], 0)
				}
			}
			rows.EndLike(b, row)
		}
		return rows.Finish("", 0)
	}
}

// Project implements connector.Projector for ascending rows. It reads the file again, from the current fetch on.
func (r *tableReader) Project(columns *schema.Schema) connector.Projection {
	cfg := &r.source.cfg
	return cfg.withMetadata(columns, r.about, func(stored *schema.Schema) connector.Projection {
		c, options := &columnCursor{memory: decoderAccount(cfg.Memory), builder: batch.NewBuilder(stored)}, cfg.Text.Said
		r.cursors, options.Warn = append(r.cursors, c), nil
		c.rows, c.err = tableOpener(cfg.Text.Format, stored, options)(r.file, r.start, c.memory)
		return c.find
	})
}

// columnCursor reads some columns of a file with an embedded schema.
type columnCursor struct {
	rows    format.Rows
	memory  *memory.Account
	builder *batch.Builder
	current *batch.Batch // can be nil
	err     error        // after an error, the remaining rejected rows are lost for all queries
}

func (c *columnCursor) find(r *connector.Raw) *batch.Batch {
	for c.err == nil && c.rows.Place().Rows < int64(r.Sequence) {
		c.release()
		if c.err = c.rows.Read(c.builder, stepRows, func(format.BadRow) {}); c.builder.Len() > 0 {
			c.current = c.builder.Finish("", 0)
		}
	}
	if c.current == nil {
		return nil
	}
	row, found := slices.BinarySearch(c.current.Origin.Sequences, r.Sequence)
	if !found {
		return nil
	}
	c.builder.Rows.AppendRow(c.current.Columns, row)
	c.builder.EndRow(batch.NoTime)
	return c.builder.Finish("", 0)
}

func (c *columnCursor) release() {
	if c.current != nil {
		c.current.Release()
		c.current = nil
	}
}

func (c *columnCursor) close() {
	c.release()
	c.memory.Close()
}
