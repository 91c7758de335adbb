package local

import (
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/ncruces/go-sqlite3"

	"github.com/weirstream/weir/platform/connectors/elastic/elastictest"
	"github.com/weirstream/weir/platform/connectors/redis/redistest"
)

type price struct {
	shop, item int
	region     string
}

var (
	storedPrices = []price{{1, 2, "eu"}, {2, 1, "us"}, {1, 1, "us"}}
	probedPrices = []price{{1, 2, "eu"}, {2, 1, "eu"}, {1, 3, "us"}, {3, 3, "eu"}}
)

// priceTables store the prices and return the options of their table.
var priceTables = []struct {
	name  string
	byKey bool
	store func(t *testing.T) (options string)
}{
	{"sqlite", false, func(t *testing.T) string {
		path := filepath.Join(t.TempDir(), "shop.db")
		db, err := sqlite3.Open(path)
		if err != nil {
			t.Fatal(err)
		}
		defer db.Close()
		script := "CREATE TABLE prices (shop INTEGER, item INTEGER, region TEXT, PRIMARY KEY (shop, item));"
		for _, p := range storedPrices {
			script += fmt.Sprintf("INSERT INTO prices VALUES (%d, %d, '%s');", p.shop, p.item, p.region)
		}
		if err := db.Exec(script); err != nil {
			t.Fatal(err)
		}
		return "'connector' = 'sqlite', 'table' = 'prices', 'path' = '" + path + "'"
	}},
	{"redis", true, func(t *testing.T) string {
		server := redistest.Shared(t)
		t.Cleanup(redistest.Stop)
		for _, p := range storedPrices {
			server.Ask(t, "HSET", fmt.Sprintf("price:%d:%d", p.shop, p.item), "shop", strconv.Itoa(p.shop), "item", strconv.Itoa(p.item), "region", p.region)
		}
		server.Ask(t, "ACL", "SETUSER", "default", "nopass")
		return "'connector' = 'redis', 'hash_prefix' = 'price:', 'url' = 'redis://" + server.Address() + "'"
	}},
	{"opensearch", true, func(t *testing.T) string {
		server := elastictest.Shared(t)
		t.Cleanup(elastictest.Stop)
		for _, p := range storedPrices {
			server.Ask(t, http.MethodPut, fmt.Sprintf("/prices/_doc/%d%%7C%d", p.shop, p.item), fmt.Sprintf(`{"shop":%d,"item":%d,"region":%q}`, p.shop, p.item, p.region))
		}
		return "'connector' = 'opensearch', 'index' = 'prices', 'url' = '" + server.URL() + "'"
	}},
}

// joinPrices joins the probed prices with a table and returns the sorted rows.
func joinPrices(t *testing.T, key, options, join, condition string) (rows []string, err error) {
	script := fmt.Sprintf(`CREATE TABLE s (shop BIGINT, item INT, region STRING, at AS PROCTIME()) WITH ('connector' = 'topic', 'topic' = 's', 'format' = 'json');
CREATE TABLE x (region STRING, item INT, shop INT%s) WITH (%s);
CREATE TABLE o (shop BIGINT, item INT, found STRING) WITH ('connector' = 'topic', 'topic' = 'o', 'format' = 'json');
INSERT INTO o SELECT s.shop, s.item, COALESCE(x.region, '?') FROM s %s JOIN x FOR SYSTEM_TIME AS OF s.at ON %s;
`, key, options, join, condition)
	o := TestOptions{Pipeline: pipeline(t, script), Emit: func(r Row) { rows = append(rows, string(r.Line)) }}
	for _, p := range probedPrices {
		o.Steps = append(o.Steps, Step{Record: fmt.Appendf(nil, `{"shop":%d,"item":%d,"region":%q}`, p.shop, p.item, p.region)})
	}
	err = Test(t.Context(), o)
	slices.Sort(rows)
	return rows, err
}

// modelJoin is a nested-loop join.
func modelJoin(left bool, holds func(s, x price) bool) (rows []string) {
	for _, s := range probedPrices {
		before := len(rows)
		add := func(region string) {
			rows = append(rows, fmt.Sprintf(`{"shop":%d,"item":%d,"found":%q}`, s.shop, s.item, region))
		}
		for _, x := range storedPrices {
			if holds(s, x) {
				add(x.region)
			}
		}
		if left && len(rows) == before {
			add("?")
		}
	}
	slices.Sort(rows)
	return rows
}

func TestLookupJoinMatchesRegularJoinOrIsRejected(t *testing.T) {
	const primaryKey = ", PRIMARY KEY (shop, item) NOT ENFORCED"
	key := func(s, x price) bool { return s.shop == x.shop && s.item == x.item }
	all := func(s, x price) bool { return s == x }
	cases := []struct {
		on       string
		wholeKey bool
		holds    func(s, x price) bool
	}{
		{"s.shop = x.shop AND s.item = x.item", true, key},
		{"x.item = s.item AND s.shop = x.shop", true, key},
		{"s.item = x.shop AND s.shop = x.item", true, func(s, x price) bool { return s.item == x.shop && s.shop == x.item }},
		{"s.item = x.item AND s.item = x.shop", true, func(s, x price) bool { return s.item == x.item && s.item == x.shop }},
		{"s.region = x.region AND s.item = x.item AND s.shop = x.shop", true, all},
		{"s.shop = x.shop AND s.item = x.item WHERE s.region = x.region", true, all},
		{"s.shop = x.shop AND x.item = 2", true, func(s, x price) bool { return s.shop == x.shop && x.item == 2 }},
		{"2.4 = x.item AND s.shop = x.shop", true, func(price, price) bool { return false }},
		{"s.shop = x.shop", false, func(s, x price) bool { return s.shop == x.shop }},
		{"s.shop = x.shop AND s.item < x.item", false, func(s, x price) bool { return s.shop == x.shop && s.item < x.item }},
		{"s.region = x.region", false, func(s, x price) bool { return s.region == x.region }},
	}
	for _, table := range priceTables {
		t.Run(table.name, func(t *testing.T) {
			options := table.store(t)
			for _, c := range cases {
				for _, join := range []string{"INNER", "LEFT"} {
					got, err := joinPrices(t, primaryKey, options, join, c.on)
					if table.byKey && !c.wholeKey {
						if err == nil || !strings.Contains(err.Error(), "every column of its key (shop, item)") {
							t.Errorf("%s JOIN ON %s: got %q, %v; want a rejection", join, c.on, got, err)
						}
					} else if want := modelJoin(join == "LEFT" && !strings.Contains(c.on, "WHERE"), c.holds); err != nil || !slices.Equal(got, want) {
						t.Errorf("%s JOIN ON %s: got %q, %v; want %q", join, c.on, got, err, want)
					}
				}
			}
			if !table.byKey {
				return
			}
			if _, err := joinPrices(t, "", options, "INNER", cases[1].on); err == nil || !strings.Contains(err.Error(), "requires a primary key") {
				t.Errorf("without a key: got %v, want a rejection", err)
			}
			if _, err := joinPrices(t, "", options, "INNER", "s.shop = x.shop"); err == nil || !strings.Contains(err.Error(), "would assume that its key is shop") {
				t.Errorf("without a key, on one column: got %v, want a rejection", err)
			}
			if got, err := joinPrices(t, "", options+", 'key' = 'shop;item'", "INNER", cases[1].on); err != nil || !slices.Equal(got, modelJoin(false, key)) {
				t.Errorf("with the key option: got %q, %v", got, err)
			}
		})
	}
}
