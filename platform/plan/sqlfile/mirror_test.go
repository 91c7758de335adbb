package sqlfile_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/plan/lineage"
	"github.com/weirstream/weir/platform/plan/planner"
	"github.com/weirstream/weir/platform/plan/sqlfile"
	"github.com/weirstream/weir/platform/record/connector"
)

const mirrorCatalogs = `SET 'parallelism.default' = '4';
CREATE CATALOG src WITH ('type' = 'postgres', 'url' = 'postgres://a/shop', 'username' = 'reader');
CREATE CATALOG same WITH ('type' = 'postgres', 'url' = 'jdbc:postgresql://A:5432/shop', 'username' = 'other');
CREATE CATALOG dst WITH ('type' = 'postgres', 'url' = 'postgres://a/copy', 'username' = 'writer', 'checkpoint_table' = 'done');
CREATE CATALOG my WITH ('type' = 'mysql', 'url' = 'mysql://b/shop', 'username' = 'writer');
CREATE CATALOG my2 WITH ('type' = 'mariadb', 'url' = 'mysql://b/other', 'username' = 'writer');`

// planMirror returns the IDs and connectors of a mirror's source and sink.
func planMirror(t *testing.T, statement string) (ids []string, ends []lineage.Connector) {
	t.Helper()
	script, problems := sqlfile.Parse("test", mirrorCatalogs+statement, nil)
	if len(problems) > 0 {
		t.Fatal(problems)
	}
	plan, problems := planner.Make(script.File, sharingWorld{})
	if len(problems) > 0 {
		t.Fatal(problems)
	}
	logs := map[string]int{}
	for stage, o := range plan.Graph.Operators() {
		if log := source.SharedLogOf(o.Config); log != "" {
			if logs[log]++; logs[log] > 1 {
				t.Errorf("%s shares its log", o.ID)
			}
		}
		if c := lineage.ConnectorOf(o); strings.HasSuffix(c.Kind, "-mirror") {
			if ids, ends = append(ids, o.ID), append(ends, c); stage.Parallelism != 1 || !c.IsSink && source.SharedLogOf(o.Config) == "" {
				t.Errorf("%s has parallelism %d and the configuration %s", o.ID, stage.Parallelism, o.Config)
			}
		}
	}
	return ids, ends
}

func TestMirrorOptionsChangeInPlace(t *testing.T) {
	ids, before := planMirror(t, "CREATE DATABASE dst.public AS DATABASE src.public INCLUDING ALL TABLES")
	next, after := planMirror(t, "CREATE DATABASE IF NOT EXISTS dst.public AS DATABASE src.public INCLUDING TABLE 'a.*' EXCLUDING TABLE 'ab' "+
		"WITH ('exclusive' = 'true', 'on_data_lost' = 'resync')")
	if want := []string{"src-public-to-dst-public", "sink.dst-public-from-src-public"}; !slices.Equal(ids, want) || !slices.Equal(next, want) {
		t.Fatalf("got the IDs %v and %v", ids, next)
	}
	for i, want := range []string{"map[destination:" + before[1].Location() + " exclude:ab include:a.* on_data_lost:resync types:native]", "map[checkpoint_table:done exclusive:true]"} {
		if got := fmt.Sprint(after[i].Settings().With(connector.RoleTuning)); got != want || before[i].Location() != after[i].Location() {
			t.Errorf("got %s, want %s at the same location", got, want)
		}
	}
	if _, ends := planMirror(t, "CREATE DATABASE my.shop AS DATABASE src.public INCLUDING ALL TABLES"); ends[0].Options["types"] == "native" {
		t.Error("native types were chosen for another kind of database")
	}
}

func TestMirrorsOfOneSchemaHaveSeparateLogs(t *testing.T) {
	planMirror(t, "CREATE DATABASE dst.a AS DATABASE src.public INCLUDING ALL TABLES; CREATE DATABASE my.b AS DATABASE src.public INCLUDING ALL TABLES")
}

func TestInvalidMirrors(t *testing.T) {
	const valid = "CREATE DATABASE dst.shop AS DATABASE src.public INCLUDING ALL TABLES"
	for statement, want := range map[string]string{
		"CREATE DATABASE same.public AS DATABASE src.public INCLUDING ALL TABLES": "onto itself",
		"CREATE DATABASE my2.shop AS DATABASE my.shop INCLUDING ALL TABLES":       "onto itself",
		"CREATE DATABASE shop AS DATABASE src.public INCLUDING ALL TABLES":        "catalog.schema",
		"CREATE DATABASE lake.shop AS DATABASE src.public INCLUDING ALL TABLES":   "catalog lake not found",
		"CREATE DATABASE dst.shop AS DATABASE src.public":                         "INCLUDING ALL TABLES",

		"SET 'execution.runtime-mode' = 'batch';" + valid: "batch mode",
		valid + " EXCLUDING TABLE '*'":                    "invalid table pattern",
		valid + " WITH ('username' = 'x')":                "ambiguous",
		valid + " WITH ('exclusiv' = 'true')":             "exclusive",
		valid + " WITH ('on_drop' = 'never')":             "on_drop",
		valid + ";" + valid:                               "already the destination",
	} {
		if _, problems := sqlfile.Parse("test", mirrorCatalogs+statement, nil); len(problems) != 1 || !strings.Contains(problems[0].Message+problems[0].Hint, want) {
			t.Errorf("%s: got %v, want %q", statement, problems, want)
		}
	}
}

func TestCatalogsThatAreOnlyDestinations(t *testing.T) {
	for options, types := range map[string]string{"'kafka', 'brokers' = 'k:9092'": "string_times", "'topic'": "string_times", "'iceberg', 'path' = '/lake'": ""} {
		create := "CREATE CATALOG lake WITH ('type' = " + options + ");"
		statement := create + "CREATE DATABASE lake.shop AS DATABASE src.public INCLUDING ALL TABLES"
		if _, ends := planMirror(t, statement); len(ends) != 2 || ends[0].Settings().Text("types") != types {
			t.Errorf("%s: got %v", options, ends)
		}
		script, _ := sqlfile.Parse("test", mirrorCatalogs+statement, nil)
		plan, _ := planner.Make(script.File, sharingWorld{})
		for stage, o := range plan.Graph.Operators() {
			if strings.HasPrefix(o.ID, "sink.lake") && (len(stage.Operators) < 2 || stage.Operators[len(stage.Operators)-2].Kind != "mirror_keys") {
				t.Errorf("%s is not chained to its keys, which then cannot observe stale tables", o.ID)
			}
		}
		for statement, want := range map[string]string{
			"SELECT * FROM lake.shop.orders":                                         "can only be the destination",
			"INSERT INTO lake.shop.orders VALUES (1)":                                "can only be the destination",
			"CREATE DATABASE dst.a AS DATABASE lake.shop INCLUDING ALL TABLES":       "cannot be the source",
			"CREATE DATABASE lake.`a/b` AS DATABASE src.public INCLUDING ALL TABLES": "invalid name",
		} {
			if _, problems := sqlfile.Parse("test", mirrorCatalogs+create+statement, nil); !strings.Contains(fmt.Sprint(problems), want) {
				t.Errorf("%s %s: got %v, want %q", create, statement, problems, want)
			}
		}
	}
}
