package tables_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/api/weir/v1/weirv1connect"
	"github.com/weirstream/weir/platform/server"
	"github.com/weirstream/weir/platform/tools/cli"
	"github.com/weirstream/weir/platform/tools/local"
)

// user runs CLI commands against a server.
type user struct {
	t   *testing.T
	url string
}

func start(t *testing.T, dir string, changes ...func(*server.Options)) (*user, server.Server) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	o := server.Options{DataDir: dir, Listen: "127.0.0.1:0", Postgres: "127.0.0.1:0", LogBytes: 1 << 30}
	for _, change := range changes {
		change(&o)
	}
	s, err := server.Start(ctx, o)
	if err != nil {
		t.Fatal(err)
	}
	return &user{t, s.URL()}, s
}

// weir runs a command and returns all of its output, without table padding.
func (u *user) weir(args ...string) string {
	u.t.Helper()
	var out bytes.Buffer
	env := cli.Env{Stdin: strings.NewReader(""), Stdout: &out, Stderr: &out, Getenv: func(string) string { return "" }}
	env.Local.OpenProject = func(ctx context.Context, o cli.ProjectTestOptions) (cli.ProjectTester, error) {
		return local.OpenApplication(ctx, o.Dir, o.Files, o.Topics, o.Describe, nil)
	}
	env.Local.RunTest = func(context.Context, cli.TestOptions) error { return errors.ErrUnsupported }
	cli.Main(u.t.Context(), append([]string{"--server", u.url}, args...), env)
	lines := strings.Split(strings.TrimSpace(out.String()), "\n")
	for i := range lines {
		lines[i] = strings.Join(strings.Fields(lines[i]), " ")
	}
	return strings.Join(lines, "\n")
}

func (u *user) sql(text string) string { u.t.Helper(); return u.weir("sql", "-e", text) }

// wants checks that the output of a statement contains each of the texts.
func (u *user) wants(sql string, texts ...string) {
	u.t.Helper()
	got := u.sql(sql)
	for _, text := range texts {
		if !strings.Contains(got, text) {
			u.t.Errorf("%s\nsays %s\nwant %q", sql, got, text)
		}
	}
}

const orders = "CREATE TABLE orders (id BIGINT COMMENT 'it''s', price DECIMAL(10, 2), city STRING, double_price AS price * 2) WITH ('connector' = 'topic', 'topic' = 'sold', 'format' = 'json')"

// A persistent table is visible to later queries until it is dropped, also on another server with the same data directory. The
// expected results were calculated by hand.
func TestTablesPersist(t *testing.T) {
	dir := t.TempDir()
	u, s := start(t, dir)
	u.weir("topic", "create", "sold")
	file := filepath.Join(t.TempDir(), "sold.jsonl")
	if err := os.WriteFile(file, []byte(`{"id":1,"price":2.5,"city":"Oslo"}`+"\n"+`{"id":2,"price":4,"city":"Rome"}`+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if got := u.weir("topic", "publish", "sold", "--file", file); !strings.Contains(got, "2 records") {
		t.Fatal(got)
	}
	u.wants(orders+"; CREATE VIEW dear AS SELECT id, double_price FROM orders WHERE price > 3", "created table orders\ncreated view dear")
	u.wants("SELECT * FROM orders ORDER BY id", "id price city double_price\n1 2.50 Oslo 5.00\n2 4.00 Rome 8.00")
	u.wants("SELECT * FROM dear", "2 8.00")
	u.wants("SHOW TABLES", "dear\norders\nsold")
	u.wants("SHOW VIEWS", "view\ndear\n1 row")
	u.wants("DESCRIBE dear", "double_price DECIMAL(21, 2)")
	u.wants("SHOW CREATE TABLE orders", "`double_price` AS price * 2", "`id` BIGINT COMMENT 'it''s'")
	u.wants("SHOW CREATE VIEW dear", "SELECT id, double_price FROM orders WHERE price > 3;")
	u.wants("SHOW DATABASES", "default_database")

	// Repeating a definition is allowed, but a different definition with the same name is an error.
	u.wants(orders, "table orders is unchanged")
	u.wants("CREATE TABLE IF NOT EXISTS orders (x INT) WITH ('connector' = 'blackhole')", "table orders already exists")
	u.wants("CREATE TABLE orders (x INT) WITH ('connector' = 'blackhole')", "table orders already exists with a different definition", "CREATE OR REPLACE TABLE")
	u.wants("CREATE VIEW orders AS SELECT 1 AS one", "table orders already exists")
	u.wants("DROP VIEW orders", "orders is a table", "write TABLE")
	u.wants("CREATE TABLE other.t (x INT) WITH ('connector' = 'blackhole')", "database other not found")
	u.wants("DROP TABLE nothing", "persistent table nothing does not exist")
	u.wants("DROP TABLE IF EXISTS nothing", "table nothing does not exist")

	// A script with a query has its own tables, and changes no persistent table.
	u.wants("CREATE TABLE orders (city STRING) WITH ('connector' = 'topic', 'topic' = 'sold', 'format' = 'json'); SELECT * FROM orders ORDER BY city", "city\nOslo\nRome")
	u.wants("CREATE TEMPORARY TABLE t (city STRING) WITH ('connector' = 'topic', 'topic' = 'sold', 'format' = 'json'); SELECT COUNT(*) AS n FROM t", "n\n2")
	u.wants("DROP TABLE orders; SELECT 1", "table orders is not defined in this script", "weir sql -e")

	// ALTER TABLE, in Flink's syntax.
	u.wants("ALTER TABLE orders ADD (tax AS price / 5 AFTER price, at TIMESTAMP_LTZ(3) METADATA FROM 'timestamp' FIRST)", "changed table orders")
	u.wants("SELECT id, tax FROM orders ORDER BY id", "1 0.5", "2 0.8")
	u.wants("ALTER TABLE orders MODIFY id INT", "changed")
	u.wants("ALTER TABLE orders DROP (tax, at)", "changed")
	u.wants("ALTER TABLE orders RENAME city TO town", "changed")
	u.wants("DESCRIBE orders", "id INT\nprice DECIMAL(10, 2)\ntown STRING\ndouble_price")
	u.wants("ALTER TABLE orders DROP price", "after this change: unknown column price")
	u.wants("ALTER TABLE orders ADD id INT", "table orders already has a column named id", "use MODIFY")
	u.wants("ALTER TABLE orders SET ('formt' = 'json')", "after this change:", "formt")
	u.wants("ALTER TABLE orders RESET ('topc')", "table orders has no option 'topc'", "topic")
	u.wants("ALTER TABLE orders RENAME TO sales", "renamed table orders to sales", "updated view dear")
	u.wants("SELECT id FROM dear", "id\n2\n1 row")
	u.wants("ALTER VIEW dear AS SELECT id FROM sales", "changed view dear")
	u.wants("SELECT * FROM dear ORDER BY id", "1\n2")
	u.wants("CREATE TABLE more (n INT) LIKE sales", "created table more")
	u.wants("DESCRIBE more", "price DECIMAL(10, 2)", "n INT")

	// A script is applied atomically, and must not contain a literal secret.
	u.wants("CREATE TABLE fine (a INT) WITH ('connector' = 'blackhole');\nCREATE TABLE bad (a INTT) WITH ('connector' = 'blackhole')", "query:2:21:")
	u.wants("SELECT * FROM fine", "unknown table fine")
	const kafka = "CREATE TABLE k (a INT) WITH ('connector' = 'kafka', 'topic' = 't', 'brokers' = 'localhost:1', 'format' = 'json', 'security' = 'SASL_SSL', 'username' = 'me', 'password' = '%s')"
	u.wants(fmt.Sprintf(kafka, "hunter2"), "option 'password' is a secret", "weir secret set")
	u.wants(fmt.Sprintf(kafka, "${secret:pw}"), "created table k")
	u.wants("SHOW CREATE TABLE k", "${secret:pw}")
	if got := u.sql(strings.Replace(fmt.Sprintf(kafka, "hunter2"), "TABLE k", "TEMPORARY TABLE own", 1) + "; SHOW CREATE TABLE own"); strings.Contains(got, "hunter2") || !strings.Contains(got, "'password' = '***'") {
		t.Errorf("a secret shows: %s", got)
	}

	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	u, s = start(t, dir)
	defer func() {
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	}()
	u.wants("SELECT id, town FROM sales ORDER BY id", "1 NULL\n2 NULL") // the records have a city
	u.wants("DROP VIEW dear; DROP TABLE sales, more", "query:1:33")
	u.wants("DROP VIEW dear; DROP TABLE sales; DROP TABLE more; DROP TABLE k", "dropped table k")
	u.wants("SHOW TABLES", "table\nsold\n1 row")
}

// The test runs the commands from the example's page. 25% of 100 is 25, and 20% is 20.
func TestTheExampleMatchesItsDocumentation(t *testing.T) {
	u, s := start(t, t.TempDir())
	defer func() {
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	}()
	const folder = "../../../examples/11-catalog/"
	u.weir("topic", "create", "orders")
	if got := u.weir("sql", "-f", folder+"tables.sql"); !strings.Contains(got, "created table orders\ncreated view taxes") {
		t.Fatal(got)
	}
	file := filepath.Join(t.TempDir(), "order.jsonl")
	if err := os.WriteFile(file, []byte(`{"id":1,"price":100,"city":"Oslo"}`), 0o600); err != nil {
		t.Fatal(err)
	}
	u.weir("topic", "publish", "orders", "--file", file)
	u.wants("SELECT * FROM taxes", "Oslo 25.0000")
	if got := u.weir("pipeline", "apply", folder+"taxes.sql"); !strings.Contains(got, "applied pipeline taxes: revision 1") {
		t.Fatal(got)
	}
	until := func(want string) {
		t.Helper()
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		for got := ""; !strings.Contains(got, want); got = u.sql("SELECT * FROM taxes_now") {
			select {
			case <-ctx.Done():
				t.Fatalf("taxes_now: %s, want %s", got, want)
			case <-time.After(50 * time.Millisecond):
			}
		}
	}
	until("Oslo 25.0000")
	u.wants("ALTER TABLE orders MODIFY tax AS price * 0.2", "changed table orders", "rebuilt pipeline taxes")
	u.wants("SELECT * FROM taxes", "Oslo 20.000")
	u.wants("SELECT * FROM taxes_now", "Oslo 20.000")
	u.wants("CREATE TABLE taxes_now (a INT) WITH ('connector' = 'blackhole')", "pipeline taxes already has a materialized view named taxes_now")
}

func TestAPipelineFollowsItsTables(t *testing.T) {
	u, s := start(t, t.TempDir())
	defer func() {
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	}()
	for _, topic := range []string{"sold", "out"} {
		u.weir("topic", "create", topic)
	}
	u.wants(orders+"; CREATE VIEW cities AS SELECT city FROM orders; CREATE TABLE result (city STRING) WITH ('connector' = 'topic', 'topic' = 'out', 'format' = 'json')", "created table result")
	file := filepath.Join(t.TempDir(), "copy.sql")
	if err := os.WriteFile(file, []byte("INSERT INTO result SELECT city FROM cities;"), 0o600); err != nil {
		t.Fatal(err)
	}
	apply := func(want string) {
		t.Helper()
		if got := u.weir("pipeline", "apply", file, "--allow-dropped-state"); !strings.Contains(got, want) {
			t.Fatalf("want %q in %s", want, got)
		}
	}
	apply("applied pipeline copy: revision 1")
	apply("unchanged: revision 1")
	status := func() string {
		t.Helper()
		p, err := weirv1connect.NewPipelineServiceClient(http.DefaultClient, u.url).GetPipeline(t.Context(), connect.NewRequest(&weirv1.GetPipelineRequest{Name: "copy"}))
		if err != nil {
			t.Fatal(err)
		}
		return p.Msg.GetFile()
	}
	was := status()
	if !strings.Contains(was, "CREATE VIEW `cities`") || !strings.Contains(was, "CREATE TABLE `orders`") || strings.Contains(was, "sold_too") {
		t.Errorf("its text does not say all: %s", was)
	}
	u.weir("topic", "create", "sold_too")
	u.wants("ALTER TABLE orders SET ('topic' = 'sold_too')", "would break pipeline copy (the records of topic out would be replaced")
	u.wants("ALTER VIEW cities AS SELECT UPPER(city) AS city FROM orders", "changed view cities", "updated pipeline copy")
	if was = status(); !strings.Contains(was, "UPPER") {
		t.Errorf("the pipeline has not followed: %s", was)
	}
	if got := u.weir("pipeline", "diff", file); !strings.Contains(got, "would not change") {
		t.Errorf("its file differs: %s", got)
	}
	if got := u.weir("pipeline", "rescale", "copy", "--parallelism", "2"); !strings.Contains(got, "revision 3") || status() != was {
		t.Errorf("a rescale has changed the script: %s", got)
	}
	u.wants("DROP TABLE orders", "would break view cities", "add CASCADE")
	u.wants("DROP TABLE orders CASCADE", "stopped pipeline copy\ndropped view cities\ndropped table orders")
	if status() != was {
		t.Error("the script of the stopped pipeline has changed")
	}
}
