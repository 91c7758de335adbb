package sqlfile

import (
	"slices"
	"strings"

	connectors "github.com/weirstream/weir/platform/connectors/all"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/record/connector"
)

// perTableOptions cannot be set for a whole catalog.
var perTableOptions = []string{"table", "schema_name", "key", "slot", "hostname", "port", "database"}

// catalog is a validated CREATE CATALOG statement.
type catalog struct {
	*syntax.Catalog
	tables, changes *connector.Connector
}

func newCatalog(s *syntax.Catalog) (*catalog, *syntax.Error) {
	_, names := connectors.ForCatalog("")
	types := "set 'type' to '" + strings.Join(names, "' or '") + "'"
	at := slices.IndexFunc(s.Options, func(o syntax.Option) bool { return o.Key == "type" })
	if at < 0 {
		return nil, refuse(s, types, "catalog %s is missing the 'type' option", s.Name.Text)
	}
	if _, err := connectors.Find(s.Options[at].Value); err != nil && len(names) == 1 { // a light build has only topics
		return nil, refuse(s.Options[at], "", "%v", err)
	}
	c := &catalog{Catalog: s}
	if c.tables, _ = connectors.ForCatalog(s.Options[at].Value); c.tables == nil {
		return nil, refuse(s.Options[at], types, "catalog type %q is not supported", s.Options[at].Value)
	}
	if c.tables.Catalog.MirrorOnly() {
		return c, c.checkMirrorOnly()
	}
	var err error
	if c.changes, err = connectors.Find(c.tables.Catalog.CDC); err != nil {
		return nil, refuse(s.Options[at], "", "%v", err)
	}
	for _, o := range s.Options {
		_, name := c.changes.Source.Spec.Field(o.Key)
		switch {
		case o.Key == "type":
		case slices.Contains(perTableOptions, name):
			return nil, refuse(o, "use 'url' for the address; to set options for a single table, use CREATE TABLE "+s.Name.Text+".schema.table WITH (…)", "option '%s' is not supported for a catalog", o.Key)
		case !accepts(c.tables, o.Key) && !accepts(c.changes, o.Key):
			return nil, refuse(o, "a catalog accepts the options of the connectors "+c.tables.Name+" and "+c.changes.Name, "unknown option '%s'", o.Key)
		}
	}
	if !slices.ContainsFunc(s.Options, func(o syntax.Option) bool { return o.Key == "url" }) {
		return nil, refuse(s, "add 'url' = '"+c.tables.Name+"://HOST/DATABASE'", "catalog %s is missing the 'url' option", s.Name.Text)
	}
	return c, nil
}

// checkMirrorOnly validates a catalog that can only be the destination of a mirror.
func (c *catalog) checkMirrorOnly() *syntax.Error {
	for _, o := range c.Options {
		if o.Key == "schema_name" || o.Key != "type" && !accepts(c.tables, o.Key) {
			return refuse(o, "this catalog accepts the options of the connector "+c.tables.Name+", except schema_name", "unknown option '%s'", o.Key)
		}
	}
	if len(c.Tables) > 0 {
		return refuse(c.Tables[0], "to read or write one table, use CREATE TABLE with 'connector' = '"+c.tables.Catalog.Types[0]+"'",
			"catalog %s can only be the destination of CREATE DATABASE … AS DATABASE", c.Name.Text)
	}
	return nil
}

func accepts(c *connector.Connector, option string) bool {
	return c.Source != nil && c.Source.Spec.Has(option) || c.Sink != nil && c.Sink.Spec.Has(option)
}

// define completes the definition of one of the catalog's tables with the options for a connector. The definition's own
// options take precedence.
func (c *catalog) define(s *syntax.CreateTable, ref *syntax.CatalogTable, with *connector.Connector) *syntax.CreateTable {
	var parts []string
	for _, part := range ref.Path {
		if strings.Contains(part.Text, ".") {
			part.Text = `"` + part.Text + `"`
		}
		parts = append(parts, part.Text)
	}
	defaults := []syntax.Option{{Span: ref.Span, Key: "connector", Value: with.Name}, {Span: ref.Span, Key: "table", Value: strings.Join(parts, ".")}}
	defined := Merged(s, &syntax.CreateTable{Options: append(defaults, c.Options...)})
	defined.Span = ref.Span
	defined.Options = slices.DeleteFunc(slices.Clone(defined.Options), func(o syntax.Option) bool {
		return o.Key == "type" || !accepts(with, o.Key) && (accepts(c.tables, o.Key) || accepts(c.changes, o.Key))
	})
	return defined
}

// catalogs are those of a script.
type catalogs []*catalog

// find returns the catalog of a table, or nil.
func (cs catalogs) find(table string) (*catalog, *syntax.CatalogTable) {
	for _, c := range cs {
		if ref := c.Table(table); ref != nil {
			return c, ref
		}
	}
	return nil, nil
}

func (cs *catalogs) add(s *syntax.Catalog) *syntax.Error {
	c, err := newCatalog(s)
	if err == nil {
		*cs = append(*cs, c)
	}
	return err
}

// newTable returns the table of a definition. A streaming query reads the changes of a catalog's table, and a batch
// query reads its current rows.
func (r *reader) newTable(s *syntax.CreateTable) *table {
	c, ref := r.catalogs.find(last(s.Name))
	if c == nil {
		return &table{definition: s}
	}
	read := c.changes
	if r.options.once {
		read = c.tables
	}
	return &table{definition: c.define(s, ref, read), sinkDefinition: c.define(s, ref, c.tables)}
}

// checkCapturable rejects reading the changes of a catalog's table that has no key.
func (t *table) checkCapturable() *syntax.Error {
	d := t.definition
	captured := func(o syntax.Option) bool {
		return o.Key == "connector" && connectors.SourceCapabilities(o.Value).Replay == connector.ReplaySnapshot
	}
	if t.sinkDefinition == nil || len(d.Key) > 0 || !slices.ContainsFunc(d.Options, captured) {
		return nil
	}
	return refuse(d, "add a primary key that is not DEFERRABLE and has no prefix length, or read the table in batch mode", "table %s has no usable primary key, so its changes cannot be captured", last(d.Name))
}
