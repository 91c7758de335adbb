package sqlfile

import (
	"encoding/json"
	"errors"
	"strings"
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/record/connector"
)

func TestDeclaredColumnsGetTheCollationsOfTheDatabase(t *testing.T) {
	const (
		native = "varchar COLLATE utf8mb4_general_ci"
		script = `CREATE TABLE t (id INT, Name STRING PRIMARY KEY NOT ENFORCED, city VARCHAR(9) COMMENT 'it''s', empty STRING COMMENT '', raw BYTES)
WITH ('connector' = 'mysql-cdc', 'url' = 'mysql://u@db/shop', 'table' = 't');
CREATE TABLE copy (city STRING, n BIGINT, PRIMARY KEY (city) NOT ENFORCED) WITH ('connector' = 'mysql', 'url' = 'mysql://u@db/shop', 'table' = 'copy');
INSERT INTO copy SELECT city, COUNT(*) FROM t GROUP BY city;`
	)
	reachable := func(string, json.RawMessage) (connector.Description, error) {
		return connector.Description{
			Columns:     schema.MustParse("id:int32,name:utf8,city:utf8,empty:utf8,raw:utf8"),
			NativeTypes: map[string]string{"name": native, "city": native, "empty": native, "raw": native},
		}, nil
	}
	unreachable := func(string, json.RawMessage) (connector.Description, error) {
		return connector.Description{}, errors.New("unreachable")
	}
	collated, unknown := collate(script, "", reachable), collate(script, "", unreachable)
	for column, got := range storedTypes(syntax.Parse(nil, collated).Statements) {
		if want := column.table == "t" && column.column != "id" && column.column != "raw"; want != (got == native) {
			t.Errorf("%v has the native type %q", column, got)
		}
	}
	for text, rejected := range map[string]bool{collated: false, unknown: true} {
		if _, problems := Parse("test", text, nil); rejected != (len(problems) > 0) || rejected && !strings.Contains(problems[0].Message, "could not be read") {
			t.Fatalf("%s: got the problems %v", text, problems)
		}
	}
	for _, previous := range []string{script, collated, unknown} {
		for _, describe := range []Describer{reachable, unreachable} {
			if got := collate(script, previous, describe); got != previous {
				t.Errorf("got %s after %s", got, previous)
			}
		}
	}
}

func TestAColumnOfAMissingViewCannotBeCompared(t *testing.T) {
	const script = "CREATE TABLE t (s STRING) WITH ('connector' = 'view', 'view' = 'other'); CREATE MATERIALIZED VIEW v AS SELECT s FROM t"
	const filtered = script + " WHERE s = 'a'"
	missing := func(string, json.RawMessage) (connector.Description, error) {
		return connector.Description{}, errors.New("not found")
	}
	created := func(string, json.RawMessage) (connector.Description, error) {
		return connector.Description{Columns: schema.MustParse("s:utf8")}, nil
	}
	early := collate(script, "", missing)
	for text, rejected := range map[string]bool{early: false, collate(filtered, "", missing): true, collate(filtered, early, created): false} {
		if _, problems := Parse("test", text, nil); rejected != (len(problems) > 0) || rejected && !strings.Contains(problems[0].Hint, "create the view first") {
			t.Errorf("%s: got the problems %v", text, problems)
		}
	}
}

func TestStoredKeysIgnoreTrailingSpacesOnlyAfterABackfill(t *testing.T) {
	const script = `CREATE CATALOG c WITH ('type' = 'mysql', 'url' = 'mysql://u@db/shop');
CREATE TABLE declared (s STRING) WITH ('connector' = 'mysql', 'url' = 'mysql://u@db/shop', 'table' = 't');
SELECT s FROM c.shop.t UNION SELECT s FROM declared`
	complete := func(previous, native string, rebuilds bool) string {
		describe := func(string, json.RawMessage) (connector.Description, error) {
			return connector.Description{Columns: schema.MustParse("s:utf8"), NativeTypes: map[string]string{"s": native}}, nil
		}
		keyedBy := previous
		if rebuilds {
			keyedBy = ""
		}
		text, problems := InferAfter(syntax.Parse(nil, collate(script, keyedBy, describe)), syntax.Parse(nil, previous).Statements, rebuilds, describe)
		if len(problems) > 0 {
			t.Fatal(problems)
		}
		return text
	}
	const native = "varchar COLLATE utf8mb4_bin"
	stored := complete("", native, false)
	for rebuilds, want := range map[bool]int{false: 0, true: 2} {
		if got := complete(stored, native+" PAD SPACE", rebuilds); strings.Count(got, "PAD SPACE") != want {
			t.Errorf("with a backfill %t: got %s", rebuilds, got)
		}
	}
}

// collate is WithCollations for texts.
func collate(sql, previous string, describe Describer) string {
	return WithCollations(syntax.Parse(nil, sql), syntax.Parse(nil, previous).Statements, describe)
}
