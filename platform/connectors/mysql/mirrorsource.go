package mysql

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"errors"
	"slices"
	"strconv"
	"strings"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/connectors/shared/cdc"
	"github.com/weirstream/weir/platform/connectors/shared/database"
	"github.com/weirstream/weir/platform/connectors/shared/mirror"
	"github.com/weirstream/weir/platform/record/connector"
)

var mirrorSourceSpec = connector.Spec{
	Kind:   "mysql-mirror source",
	Doc:    "Reads the rows, changes and definitions of all tables of a database through one binlog connection.",
	Fields: slices.Concat(address.Fields(), mirror.SourceFields),
}

var mirrorSource = mirror.SourceKind(mirrorSourceSpec, address, func(s database.Server, o *mirror.SourceOptions) mirror.Database {
	return &mirroredSchema{options: o, server: Server{s}}
})

// mirroredSchema implements mirror.Database.
type mirroredSchema struct {
	options  *mirror.SourceOptions
	server   Server
	conn     *conn
	previous map[Name]*tableReader // see Capture
}

func (m *mirroredSchema) List(ctx context.Context) (_ map[string]string, err error) {
	if m.conn == nil {
		if m.conn, err = m.server.connect(ctx); err != nil {
			return nil, err
		}
	}
	in := " WHERE TABLE_SCHEMA = " + text(m.options.Schema)
	hashes := map[string]uint64{}
	for i, sql := range []string{
		"SHOW FULL TABLES FROM " + quote(m.options.Schema) + " WHERE Table_type IN ('BASE TABLE', 'SYSTEM VERSIONED')",
		"SELECT TABLE_NAME, ORDINAL_POSITION, COLUMN_NAME, COLUMN_TYPE, COLLATION_NAME, IS_NULLABLE, EXTRA, GENERATION_EXPRESSION FROM information_schema.COLUMNS" + in,
		"SELECT TABLE_NAME, CONSTRAINT_NAME, ORDINAL_POSITION, COLUMN_NAME, REFERENCED_TABLE_NAME FROM information_schema.KEY_COLUMN_USAGE" + in,
	} {
		rows, err := m.conn.all(ctx, sql)
		if err != nil {
			m.Close()
			return nil, m.server.explain(err)
		}
		for _, v := range rows {
			if _, known := hashes[string(v[0])]; known || i == 0 {
				digest := sha256.Sum256(bytes.Join(v, []byte{0}))
				hashes[string(v[0])] += binary.BigEndian.Uint64(digest[:]) // the order of the rows is undefined
			}
		}
	}
	listed := make(map[string]string, len(hashes))
	for name, hash := range hashes {
		listed[name] = strconv.FormatUint(hash, 16)
	}
	return listed, nil
}

func (m *mirroredSchema) Describe(ctx context.Context, members []mirror.Member) (map[string]mirror.Found, error) {
	out := map[string]mirror.Found{}
	names := make([]Name, len(members))
	for i, member := range members {
		names[i] = database.Qualify(m.options.Schema, member.Name)
	}
	defer m.server.prefetch(ctx, m.conn, names)()
	for i, member := range members {
		name := names[i]
		delete(m.previous, name)
		t, err := m.server.describe(ctx, m.conn, name)
		if errors.Is(err, errNoTable) {
			continue
		} else if err != nil {
			return nil, err
		}
		found := m.define(t)
		if found.Renamed, err = m.renames(ctx, member, t); err != nil {
			return nil, m.server.explain(err)
		}
		out[member.Name] = found
	}
	return out, nil
}

func (m *mirroredSchema) define(t *table) mirror.Found {
	found := mirror.Found{Table: mirror.Table{Name: t.bare, Dialect: "mysql", Key: t.identifyingColumns()}}
	if slices.ContainsFunc(found.Key, func(name string) bool {
		return strings.HasSuffix(t.column(name).kind, "text") || strings.HasSuffix(t.column(name).kind, "blob")
	}) {
		found.Key = nil // MariaDB's hashed unique index cannot become a primary key
	}
	for _, key := range t.references {
		if name, ok := strings.CutPrefix(key.Parent, quote(t.schema)+".`"); ok {
			found.Parents = append(found.Parents, strings.ReplaceAll(name[:len(name)-1], "``", "`"))
		}
	}
	for i := range t.columns {
		c := t.columns[i].as(schema.Binary)
		isKey := slices.Contains(found.Key, c.name)
		if c.virtual && !isKey { // it stores nothing
			continue
		}
		if err := c.checkCapturable(); err != nil {
			found.Problem = err.Error()
		}
		typ, native := c.inferType(), c.full
		if c.class != truths { // a string would be written as bytes
			typ = m.options.ValueType(typ)
		}
		if typ.Nullable = !isKey; c.chars != "" {
			native += " CHARACTER SET " + c.chars + " COLLATE " + c.collation
		}
		found.Columns = append(found.Columns, mirror.Column{Name: c.name, Type: typ.String(), Native: native, Generation: c.formula})
	}
	return found
}

// renames finds what has become of a member's columns, from its position and the rest of the binlog.
func (m *mirroredSchema) renames(ctx context.Context, member mirror.Member, t *table) (map[string]string, error) {
	var stored storedPosition
	renamed := map[string]string{}
	if member.After == nil || member.Columns == nil {
		return renamed, nil
	}
	rows, err := member.Schema()
	if err = cmp.Or(err, json.Unmarshal(member.After, &stored)); err != nil {
		return nil, err
	}
	l := &logReader{at: stored.position}
	if l.master, err = m.server.master(ctx, m.conn); err != nil {
		return nil, err
	}
	r := &tableReader{cfg: &CaptureConfig{Server: m.server, Schema: rows}, log: l, table: t, at: stored.tablePosition}
	err = r.readAhead(ctx, func(_ string, e effect) bool {
		r.noteRenames(e)
		return true
	})
	if err != nil && !errors.As(err, new(gapError)) {
		return nil, err
	}
	for i, name := range r.at.Names {
		if was := rows.Fields[i].Name; name != "" && t.column(name) != nil {
			renamed[was] = t.column(name).name
		} else if name == "" {
			renamed[was] = ""
		}
	}
	return renamed, nil
}

// noteRenames updates tablePosition.Names.
func (r *tableReader) noteRenames(e effect) {
	edits, _ := parseEdits(slices.DeleteFunc(slices.Clone(e.clauses), setsCharset))
	if len(edits) == 0 {
		return
	}
	names := slices.Clone(r.at.Names)
	if names == nil {
		names = slices.Clone(r.cfg.Schema.Names())
	}
	for i, name := range names {
		if at := slices.IndexFunc(edits, func(e columnEdit) bool { return name != "" && strings.EqualFold(e.from, name) }); at >= 0 {
			names[i] = edits[at].to
		}
	}
	r.at.Names = names
}

func (m *mirroredSchema) OpenLog(ctx context.Context, members []mirror.Member) (_ connector.LogReader, err error) {
	tables := make([]connector.LogTable, len(members))
	for i, t := range members {
		cfg := CaptureConfig{Server: m.server, Table: database.Qualify(m.options.Schema, t.Name), Key: t.Key, Start: Initial, OnDataLost: m.options.OnDataLost, ExactFloats: true}
		cfg.onAlter, cfg.draining = t.OnAlter, t.Drain != nil
		if cfg.Schema, err = t.Schema(); err != nil {
			return nil, &cdc.TableError{Table: i, Err: connector.InvalidConfig(err)}
		}
		tables[i] = connector.LogTable{Source: &Capture{cfg: cfg, Requests: cdc.Requests{Latest: t.Requested}}, After: t.After}
	}
	leader := &Capture{cfg: CaptureConfig{Server: m.server}, mirrored: true, previous: m.previous}
	reader, err := leader.OpenLog(ctx, tables)
	if l, ok := reader.(*logReader); ok {
		leader.previous, m.previous = nil, map[Name]*tableReader{}
		for _, r := range l.Filter(func(r *tableReader) bool { return !r.Draining }) {
			m.previous[r.cfg.Table] = r
		}
	}
	return reader, err
}

// Inform does nothing, because the server does not retain the binlog for its readers.
func (*mirroredSchema) Inform(context.Context, connector.Position) error { return nil }

func (*mirroredSchema) Release(context.Context) error { return nil }

func (m *mirroredSchema) Close() {
	m.conn.hangUp()
	m.conn = nil
}
