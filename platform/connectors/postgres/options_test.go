package postgres

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/connectors/shared/database/databasetest"
	"github.com/weirstream/weir/platform/record/connector"
)

// Table definitions for Flink's connectors are accepted unchanged.
func TestFlinkOptionNames(t *testing.T) {
	read := func(s connector.Spec, with map[string]string) connector.Values {
		t.Helper()
		text, err := json.Marshal(s.Options(with))
		if err != nil {
			t.Fatal(err)
		}
		v, err := s.Read(text)
		if err != nil {
			t.Fatal(err)
		}
		return v
	}
	sink, err := sinkConfig(read(sinkSpec, map[string]string{"url": "jdbc:postgresql://db:5433/shop?sslmode=disable", "table-name": "sales.orders", "username": "u", "password": "p", "driver": "org.postgresql.Driver", "key": "n"}), databasetest.Schema)
	if err != nil || sink.Server.Address() != "db:5433" || sink.Server.Database != "shop" || sink.Server.TLS != nil || sink.Table != "sales.orders" || len(sink.Key) != 1 {
		t.Errorf("%+v, %v", sink, err)
	}
	source, err := captureConfig(read(captureSpec, map[string]string{"hostname": "db", "port": "5433", "database-name": "shop", "schema-name": "sales", "table-name": "orders", "username": "u", "password": "p",
		"slot.name": "weir", "decoding.plugin.name": "pgoutput", "scan.startup.mode": "latest", "key": "n"}), databasetest.Schema)
	if err != nil || source.Server.Address() != "db:5433" || source.Table != "sales.orders" || source.Slot != "weir" || source.Publication != "weir_sales.orders" || source.Start != Latest || source.Server.PlainToo {
		t.Errorf("%+v, %v", source, err)
	}
}

func TestInvalidOptionsAreRejected(t *testing.T) {
	for _, c := range []struct{ options, want string }{
		{`"url":"db:5432/shop"`, "invalid database URL"},
		{`"url":"mysql://db/shop"`, "invalid database URL"},
		{`"url":"postgres://u:secret@db/shop"`, "must not contain a password"},
		{`"url":"postgres://db"`, "a database name is required"},
		{`"url":"postgres://db/shop","username":""`, "a user name is required"},
		{`"url":"postgres://db/shop?options=-c"`, "URL parameter options=-c is not supported"},
		{`"url":"postgres://u@db/shop","ca":"x","sslmode":"prefer"`, "use verify-full"},
		{`"url":"postgres://u@db/shop","ca":"x","sslmode":"verify-full"`, `"ca"`},
		{`"url":"postgres://u@db/shop","certificate":"x","certificate_key":"y","sslmode":"disable"`, "requires TLS"},
		{`"url":"postgres://u@db/shop","certificate":"x","certificate_key":"y"`, `"certificate"`},
		{`"url":"postgres://u@db/shop","table":"a.b.c"`, "invalid table name"},
		{`"url":"postgres://u@db/shop","key":"x"`, `"x"`},
		{`"url":"postgres://u@db/shop"`, ""},
	} {
		if !strings.Contains(c.options, `"table"`) {
			c.options += `,"table":"t"`
		}
		v, err := sinkSpec.Read(json.RawMessage("{" + c.options + "}"))
		if err != nil {
			t.Fatal(err)
		}
		if _, err := Connector.Sink.About(v, databasetest.Schema); (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) || err != nil && strings.Contains(err.Error(), "secret@") {
			t.Errorf("%s: %v, want %q", c.options, err, c.want)
		}
	}
}

func TestTableNames(t *testing.T) {
	for name, want := range map[Name]string{"orders": `"orders"`, "s.Orders": `"s"."Orders"`, `"a.b".c`: `"a.b"."c"`, "": "", "a.": "", ".a": "", `"a`: "", `"a"b`: "", "a.b.c": ""} {
		if got, err := name.Quoted(quote); got != want || (err == nil) != (want != "") {
			t.Errorf("%s is %s, %v, want %s", name, got, err, want)
		}
	}
}
