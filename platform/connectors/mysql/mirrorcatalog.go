package mysql

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/weirstream/weir/platform/base/lazyregexp"
	"github.com/weirstream/weir/platform/connectors/shared/mirrorsink"
)

// ownerComment precedes the identity in the comment of a created table. The server has no table ID that survives ALTER TABLE
// and a failover.
const ownerComment = "Weir mirror "

var (
	ownerOption    = lazyregexp.New(`\n\).* COMMENT='` + ownerComment + `(\w+)`)
	charsetClauses = lazyregexp.New(`^( CHARACTER SET \w+)?( COLLATE \w+)?`)
)

func (s *mirrorSession) Inspect(ctx context.Context, name string) (*mirrorsink.Layout, error) {
	shown, err := s.Query(ctx, "SHOW CREATE TABLE "+s.qualified(name))
	if numberOf(err) == noSuchTable {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	t := &table{schema: s.options.Schema, bare: name}
	if t.columns, err = t.readColumns(ctx, s.conn); err == nil {
		err = t.readUniqueIndexes(ctx, s.conn)
	}
	if err != nil {
		return nil, s.cfg.Server.explain(err)
	}
	definition, layout := string(shown[0][1]), &mirrorsink.Layout{}
	if m := ownerOption.FindStringSubmatch(definition); m != nil {
		layout.Identity = m[1]
	}
	if len(t.unique) > 0 && t.unique[0].name == "PRIMARY" {
		layout.Key = t.unique[0].columns
	}
	for _, c := range t.columns {
		_, rest, _ := strings.Cut(definition, "\n  "+quote(c.name)+" "+c.full)
		rest, _, _ = strings.Cut(rest, "\n")
		stored := mirrorsink.StoredColumn{Name: c.name, Type: c.full, Generated: c.made, Attributes: charsetClauses.ReplaceAllString(strings.TrimSuffix(rest, ","), "")}
		if c.collation != "" {
			stored.Type += " COLLATE " + c.collation
		}
		layout.Columns = append(layout.Columns, stored)
	}
	return layout, nil
}

func (s *mirrorSession) Referencing(ctx context.Context, table string) (names []string, _ error) {
	rows, err := s.Query(ctx, fmt.Sprintf("SELECT DISTINCT TABLE_NAME FROM information_schema.KEY_COLUMN_USAGE "+
		"WHERE TABLE_SCHEMA = %s AND REFERENCED_TABLE_SCHEMA = %[1]s AND REFERENCED_TABLE_NAME = %s", text(s.options.Schema), text(table)))
	for _, row := range rows {
		names = append(names, string(row[0]))
	}
	return names, err
}

func (s *mirrorSession) TableOptions(token string) string {
	return "ENGINE = InnoDB COLLATE " + s.exactCollation("utf8mb4") + " COMMENT " + text(ownerComment+token)
}

func (s *mirrorSession) RenameStatement(table, to string) string {
	return "RENAME TABLE " + s.qualified(table) + " TO " + s.qualified(to)
}

func (s *mirrorSession) AlterStatements(table string, _ *mirrorsink.Layout, a *mirrorsink.Alteration) []string {
	var clauses []string
	if a.DropKey {
		clauses = append(clauses, "DROP PRIMARY KEY")
	}
	for _, name := range a.Drop {
		clauses = append(clauses, "DROP COLUMN "+quote(name))
	}
	for _, c := range a.Change {
		attributes := c.From.Attributes
		if c.DropExpression {
			attributes = " NULL"
		}
		if rest, ok := strings.CutPrefix(attributes, " NOT NULL"); ok && c.AllowNull {
			attributes = " NULL" + rest
		} else if hasName(a.AddKey, c.Name) {
			attributes = strings.TrimPrefix(strings.TrimPrefix(attributes, " NULL"), " DEFAULT NULL")
		}
		// MariaDB's JSON type is a check that names the column.
		attributes = strings.Replace(attributes, "json_valid("+quote(c.From.Name)+")", "json_valid("+quote(c.Name)+")", 1)
		clauses = append(clauses, fmt.Sprintf("CHANGE COLUMN %s %s %s%s", quote(c.From.Name), quote(c.Name), cmp.Or(c.Type, c.From.Type), attributes))
	}
	for _, c := range a.Add {
		clause := "ADD COLUMN " + quote(c.Name) + " " + c.Type
		if !hasName(a.AddKey, c.Name) {
			clause += " NULL"
		}
		clauses = append(clauses, clause)
	}
	if len(a.AddKey) > 0 {
		clauses = append(clauses, "ADD PRIMARY KEY ("+quoteAll(a.AddKey)+")")
	}
	if len(clauses) == 0 {
		return nil
	}
	return []string{"ALTER TABLE " + s.qualified(table) + " " + strings.Join(clauses, ", ")}
}
