package syntax

import (
	"cmp"
	"strings"
)

// DefaultDatabase contains the topics, persistent tables and materialized views of a namespace.
const DefaultDatabase = "default_database"

// IsDefaultQualifier reports whether a qualifier of a table stands for the current namespace, whatever its name is.
func IsDefaultQualifier(qualifier string) bool {
	name := strings.ToLower(qualifier)
	return name == DefaultDatabase || name == "default_catalog" || name == "public"
}

// Database is CREATE DATABASE, DROP DATABASE or USE. Databases are local to a script, and the parser resolves them: it
// replaces the name of a table in a database by its FlatName.
type Database struct {
	sentence
	Action  string // CREATE, DROP or USE
	Name    Name
	Cascade bool
}

// FlatName returns the name that a table has outside its database.
func FlatName(database, table string) string {
	if database == DefaultDatabase {
		return table
	}
	return database + "_" + table
}

// ShortName returns the name of the table as it is written, without its database.
func (t *TableName) ShortName() string { return cmp.Or(t.Written, t.Parts[len(t.Parts)-1].Text) }

// databases is the parser's record of CREATE DATABASE and USE.
type databases struct {
	declared map[string]bool   // nil if the script creates none
	current  string            // empty for the default database
	owners   map[string]string // the database of each flat name
}

func (p *parser) currentDatabase() string { return cmp.Or(p.databases.current, DefaultDatabase) }

// databaseName reads [catalog.]database.
func (p *parser) databaseName() Name {
	path := p.path("a database")
	return canonicalDatabase(path[len(path)-1])
}

func canonicalDatabase(name Name) Name {
	if strings.EqualFold(name.Text, DefaultDatabase) {
		name.Text = DefaultDatabase
	}
	return name
}

func (p *parser) hasDatabase(name Name) bool {
	return name.Text == DefaultDatabase || p.databases.declared[name.Text]
}

func (p *parser) requireDatabase(name Name) {
	if !p.hasDatabase(name) {
		panic(&Error{Span: name.Span, Message: "database " + name.Text + " not found",
			Hint: "add CREATE DATABASE " + name.Text + " to the script, or select a namespace with --namespace"})
	}
}

func (p *parser) createDatabase(from Span) Statement {
	ifMissing, path := p.eat("IF", "NOT", "EXISTS"), p.path("a database")
	var options []Option
	if p.comment(); p.eat("WITH") {
		options = p.options()
	}
	if p.eat("AS") {
		return p.mirror(from, path, options)
	}
	name := canonicalDatabase(path[len(path)-1])
	if p.hasDatabase(name) && !ifMissing {
		panic(&Error{Span: name.Span, Message: "database " + name.Text + " already exists", Hint: "use CREATE DATABASE IF NOT EXISTS"})
	}
	if p.databases.declared == nil {
		p.databases = databases{declared: map[string]bool{}, owners: map[string]string{}}
	}
	p.databases.declared[name.Text] = true
	return &Database{sentence: sentence{from.to(p.last())}, Action: "CREATE", Name: name}
}

func (p *parser) dropDatabase(from Span) Statement {
	ifPresent, name := p.eat("IF", "EXISTS"), p.databaseName()
	if !ifPresent {
		p.requireDatabase(name)
	}
	if name.Text == p.currentDatabase() || name.Text == DefaultDatabase {
		panic(&Error{Span: name.Span, Message: "cannot drop the current or the default database"})
	}
	cascade := p.eat("CASCADE")
	p.eat("RESTRICT")
	delete(p.databases.declared, name.Text)
	return &Database{sentence: sentence{from.to(p.last())}, Action: "DROP", Name: name, Cascade: cascade}
}

func (p *parser) useDatabase(from Span) Statement {
	name := p.databaseName()
	p.requireDatabase(name)
	p.databases.current = name.Text
	return &Database{sentence: sentence{from.to(p.last())}, Action: "USE", Name: name}
}

// tablePath reads the name of a table or a view. In a script that creates no database, qualifiers select nothing; see
// Script.CheckQualifiers.
func (p *parser) tablePath(what string) []Name { return p.targetPath(what, referenced) }

// targetPath is tablePath for any use of the table.
func (p *parser) targetPath(what string, use tableUse) []Name {
	path := p.path(what)
	if c := p.catalogs[path[0].Text]; c != nil && len(path) > 1 {
		return c.catalogPath(path)
	}
	if p.databases.declared == nil {
		p.tableNames = append(p.tableNames, tableName{path, use, p.statementStart})
		return path
	}
	database := p.currentDatabase()
	if len(path) > 1 {
		qualifier := canonicalDatabase(path[len(path)-2])
		p.requireDatabase(qualifier)
		database = qualifier.Text
	}
	name := &path[len(path)-1]
	name.Text = FlatName(database, name.Text)
	if owner := p.databases.owners[name.Text]; owner != "" && owner != database {
		panic(&Error{Span: name.Span, Message: "tables in the databases " + owner + " and " + database + " have the same full name " + name.Text, Hint: "rename one of the tables"})
	}
	p.databases.owners[name.Text] = database
	return path
}

// tableReference reads a table in FROM.
func (p *parser) tableReference() *TableName {
	t := &TableName{Parts: p.tablePath("a table")}
	if p.databases.declared != nil || p.catalogs != nil {
		t.Written = p.tokens[p.at-1].text
	}
	return t
}

// renameTarget reads the new name of a table, which stays in its database.
func (p *parser) renameTarget(old []Name) Name {
	name := p.name("a table")
	if owner := p.databases.owners[old[len(old)-1].Text]; owner != "" {
		name.Text = FlatName(owner, name.Text)
	}
	return name
}
