package server

import (
	"slices"
	"strings"
	"testing"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/connectors/mysql/mysqltest"
)

func TestAMySQLMirrorKeepsShapesInvalidEnumsAndJSONDecimals(t *testing.T) {
	t.Parallel()
	db, e := mysqltest.Shared(t), startEditing(t)
	db.Exec(t, "DROP DATABASE IF EXISTS shapes; DROP DATABASE IF EXISTS shapes_copy; CREATE DATABASE shapes; CREATE DATABASE shapes_copy;"+
		"CREATE TABLE shapes.keyless (id INT, p POINT NOT NULL, g GEOMETRYCOLLECTION, e ENUM('a'), j JSON, SPATIAL KEY (p));"+
		"CREATE TABLE shapes.keyed LIKE shapes.keyless; ALTER TABLE shapes.keyed ADD PRIMARY KEY (id)")
	tables := []string{"keyed", "keyless"}
	change := func(sql string) {
		for _, table := range tables {
			db.Exec(t, strings.ReplaceAll(sql, "@t", "shapes."+table))
		}
	}
	awaitEqual := func() {
		for _, table := range tables {
			equal := func(sql string) bool {
				return slices.Equal(db.Rows(t, strings.ReplaceAll(sql, "@", "shapes")), db.Rows(t, strings.ReplaceAll(sql, "@", "shapes_copy")))
			}
			eventually(t, "the copy of "+table+" equals its source", func() bool {
				return equal("SELECT COLUMN_NAME, DATA_TYPE FROM information_schema.COLUMNS WHERE TABLE_SCHEMA = '@' AND TABLE_NAME = '"+table+"' ORDER BY 1") &&
					equal("SELECT id, HEX(p), HEX(g), e + 0, j FROM @."+table+" ORDER BY id")
			})
		}
	}
	change(`INSERT IGNORE INTO @t VALUES (1, ST_GeomFromText('POINT(0.1 59.9)', 4326), NULL, 'invalid', JSON_OBJECT('a"', JSON_ARRAY(1.50, 0.1e0, TRUE, NULL))),
		(2, POINT(1e0 / 3, 0), ST_GeomFromText('GEOMETRYCOLLECTION(LINESTRING(0 0, 1 1))'), 'a', JSON_ARRAY(-0.12345678901234567891))`)
	options, _, _ := strings.Cut(strings.Replace(e.databaseOptions("mysql", db.URL(), mysqltest.Admin, mysqltest.Password, ""), "'connector'", "'type'", 1), ", 'table'")
	e.mustApply(&weirv1.ApplyPipelineRequest{File: editingSettings + "CREATE CATALOG c WITH (" + options + "); CREATE DATABASE c.shapes_copy AS DATABASE c.shapes INCLUDING ALL TABLES"}, nil)
	awaitEqual()
	change("INSERT IGNORE INTO @t SELECT id + 2, p, g, e, j FROM @t; DELETE FROM @t WHERE id = 1; UPDATE IGNORE @t SET p = POINT(3, 4), e = 'invalid' WHERE id = 2")
	awaitEqual()
}
