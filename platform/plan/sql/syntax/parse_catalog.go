package syntax

import (
	"crypto/sha256"
	"encoding/hex"
	"strings"

	"github.com/weirstream/weir/platform/base/lazyregexp"
)

// Catalog is CREATE CATALOG, which makes the tables of an external database available to the rest of a script. The
// parser resolves references to them: it replaces the last part of catalog.[schema.]table by a flat name.
type Catalog struct {
	sentence
	Name    Name
	Options []Option
	// Tables are the tables that the script references, in the order of their first reference.
	Tables []CatalogTable

	Replace, IfMissing, Temporary bool
}

// CatalogTable is a reference to a table of a catalog.
type CatalogTable struct {
	Span
	Flat string // its name in the rest of the syntax tree
	Path []Name // [schema.]table, as written
}

// Table returns the referenced table with the given flat name, or nil.
func (c *Catalog) Table(flat string) *CatalogTable {
	for i := range c.Tables {
		if c.Tables[i].Flat == flat {
			return &c.Tables[i]
		}
	}
	return nil
}

// Qualified returns the quoted name by which a script references a table of the catalog.
func (c *Catalog) Qualified(t *CatalogTable) string {
	name := quotedName(c.Name)
	for _, part := range t.Path {
		name += "." + quotedName(part)
	}
	return name
}

func (p *parser) createCatalog(from Span, replace, temporary bool) Statement {
	ifMissing := p.eat("IF", "NOT", "EXISTS")
	c := &Catalog{Name: p.name("a catalog"), Replace: replace, IfMissing: ifMissing, Temporary: temporary}
	p.comment()
	p.expect("WITH")
	c.Options = p.options()
	c.Span = from.to(p.last())
	switch {
	case p.catalogs[c.Name.Text] == nil && !strings.EqualFold(c.Name.Text, "default_catalog"):
		if p.catalogs == nil {
			p.catalogs = map[string]*Catalog{}
		}
		p.catalogs[c.Name.Text] = c
	case !ifMissing:
		panic(&Error{Span: c.Name.Span, Message: "catalog " + c.Name.Text + " already exists", Hint: "choose another name"})
	}
	return c
}

// catalogPath resolves a path that starts with the name of a catalog.
func (c *Catalog) catalogPath(path []Name) []Name {
	t := CatalogTable{Span: path[0].to(path[len(path)-1].Span), Flat: flatCatalogName(path), Path: path[1:]}
	if len(t.Path) > 2 {
		panic(&Error{Span: t.Span, Message: "improper qualified table name (too many dotted names)", Hint: "use " + c.Name.Text + ".schema.table or " + c.Name.Text + ".table"})
	}
	for _, other := range c.Tables { // only the database knows whether the two are the same table
		if table := t.Path[len(t.Path)-1].Text; len(other.Path) != len(t.Path) && other.Path[len(other.Path)-1].Text == table {
			panic(&Error{Span: t.Span, Message: "table " + table + " is referenced both with and without its schema", Hint: "write " + c.Name.Text + ".SCHEMA." + table + " everywhere"})
		}
	}
	if c.Table(t.Flat) == nil {
		c.Tables = append(c.Tables, t)
	}
	return []Name{{Span: t.Span, Text: t.Flat}}
}

// maxFlatName is the length above which the flat name of a catalog table is shortened.
const maxFlatName = 56

var notInFlatName = lazyregexp.New(`[^A-Za-z0-9_]`)

// flatCatalogName joins the parts of a name with hyphens, which no unquoted identifier contains. The result becomes an
// operator ID, so a hash stands for any characters that are replaced or cut off.
func flatCatalogName(path []Name) string {
	var written, plain []string
	for _, part := range path {
		written, plain = append(written, part.Text), append(plain, notInFlatName.ReplaceAllString(part.Text, "_"))
	}
	flat, exact := strings.Join(plain, "-"), strings.Join(written, "\x00")
	if len(flat) <= maxFlatName && strings.Join(plain, "\x00") == exact {
		return flat
	}
	digest := sha256.Sum256([]byte(exact))
	return flat[:min(len(flat), maxFlatName-9)] + "-" + hex.EncodeToString(digest[:4])
}
