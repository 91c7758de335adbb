package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/platform/base/failpoint"
	"github.com/weirstream/weir/platform/connectors/postgres/postgrestest"
)

const postgresSQL = `SET 'execution.checkpointing.interval' = '200 ms';
CREATE TABLE orders (id BIGINT, customer INT, amount DECIMAL(10, 2), PRIMARY KEY (id) NOT ENFORCED)
WITH ('connector' = 'postgres-cdc', 'url' = '%[1]s', 'username' = '%[2]s', 'password' = '${secret:shop}', 'table' = 'orders');
CREATE TABLE sums (customer INT, n BIGINT, amount DECIMAL(38, 2), PRIMARY KEY (customer) NOT ENFORCED)
WITH ('connector' = 'postgres', 'url' = '%[1]s', 'username' = '%[2]s', 'password' = '${secret:shop}', 'table' = 'sums');
INSERT INTO sums SELECT customer, COUNT(*), SUM(amount) FROM orders GROUP BY customer;
`

const insertPostgresSQL = `SET 'execution.checkpointing.interval' = '200 ms';
CREATE TABLE clicks (n BIGINT, at AS PROCTIME()) WITH ('connector' = 'topic', 'topic' = 'clicks', 'format' = 'json');
CREATE TABLE names (id INT, name STRING)
WITH ('connector' = 'jdbc', 'url' = 'jdbc:%[1]s', 'username' = '%[2]s', 'password' = '${secret:shop}', 'table-name' = 'names');
CREATE TABLE seen (n BIGINT, name STRING)
WITH ('connector' = 'jdbc', 'url' = 'jdbc:%[1]s', 'username' = '%[2]s', 'password' = '${secret:shop}', 'table-name' = 'seen');
INSERT INTO seen SELECT c.n, t.name FROM clicks AS c JOIN names FOR SYSTEM_TIME AS OF c.at AS t ON MOD(c.n, 3) = t.id;
`

// One table mirrors another, and a third receives rows with names from a lookup join on a fourth. Meanwhile, the server
// is killed at the worst moments and the database restarts.
func TestPostgresTablesAreCorrectThroughKills(t *testing.T) {
	db := postgrestest.Shared(t)
	db.Exec(t, "CREATE TABLE orders (id bigint PRIMARY KEY, customer int, amount numeric(10, 2)); CREATE TABLE sums (customer int PRIMARY KEY, n bigint, amount numeric);"+
		"CREATE TABLE names (id int, name text); INSERT INTO names VALUES (0, 'none'), (1, 'one'), (2, 'two'); CREATE TABLE seen (n bigint, name text);"+
		"INSERT INTO orders SELECT n, n % 10, n / 100.0 FROM generate_series(1, 10000) AS n")
	w := alone(t)
	weir := func(input string, args ...string) {
		t.Helper()
		if _, err := w.setup.Weir(t.Context(), strings.NewReader(input), args...); err != nil {
			t.Fatal(err)
		}
	}
	weir(postgrestest.Password, "secret", "set", "shop")
	weir("", "topic", "create", "clicks", "--layout", "records")
	for name, text := range map[string]string{"sums.sql": postgresSQL, "seen.sql": insertPostgresSQL} {
		file := filepath.Join(t.TempDir(), name)
		if err := os.WriteFile(file, fmt.Appendf(nil, text, db.URL(), postgrestest.Admin), 0o600); err != nil {
			t.Fatal(err)
		}
		weir("", "pipeline", "apply", file)
	}
	clicks, round := 0, 0
	change := func() {
		round++
		db.Exec(t, fmt.Sprintf("UPDATE orders SET amount = amount + %d, customer = (customer + 1) %% 10 WHERE id %% 7 = %d; DELETE FROM orders WHERE id %% 100 = %d; INSERT INTO orders SELECT n, n %% 13, 1 FROM generate_series(%d, %d) AS n",
			round, round%7, round%100, 100_000*round, 100_000*round+500))
	}
	feed := func() {
		t.Helper()
		lines := ""
		for range 300 {
			lines += fmt.Sprintf("{\"n\":%d}\n", clicks)
			clicks++
		}
		weir(lines, "topic", "publish", "clicks")
		change()
	}
	feed()
	const patience = 2 * time.Minute
	for _, place := range []string{failpoint.SinkPrepared, failpoint.SinkBeforePublish, failpoint.SinkChunkPublished, failpoint.SinkAckLost, failpoint.SinkPublished, failpoint.PublishedNoticed} {
		w.process.Kill()
		p, err := w.setup.Start(t.Context(), failpoint.EnvVar+"="+place+":2:kill")
		if w.process = p; err != nil && p == nil {
			t.Fatal(err)
		}
		for ctx, dead := within(t, patience), false; !dead; {
			change()
			select {
			case <-p.Ended():
				dead = true
			case <-ctx.Done():
				t.Fatalf("nobody came to %s", place)
			case <-time.After(200 * time.Millisecond):
			}
		}
		if !p.Killed() {
			t.Fatalf("the server ended by itself at %s", place)
		}
		if w.process, err = w.setup.Start(t.Context()); err != nil {
			t.Fatal(err)
		}
		feed()
	}
	db.Kill()
	if err := db.Start(); err != nil {
		t.Fatal(err)
	}
	feed()
	wrong := "SELECT (SELECT count(*) FROM (SELECT customer, count(*) AS n, sum(amount) AS amount FROM orders GROUP BY customer) AS o FULL JOIN sums AS s ON o.customer = s.customer AND o.n = s.n AND o.amount = s.amount " +
		"WHERE o.customer IS NULL OR s.customer IS NULL), (SELECT count(*) FROM seen), (SELECT count(DISTINCT n) FROM seen JOIN names ON n % 3 = id AND seen.name = names.name)"
	want := fmt.Sprint(0, clicks, clicks)
	for ctx := within(t, patience); ; {
		got := db.Rows(t, wrong)[0]
		if got == want {
			break
		}
		select {
		case <-ctx.Done():
			t.Fatalf("sums that are wrong, rows seen, different and right ones: %s, want %s", got, want)
		case <-time.After(50 * time.Millisecond):
		}
	}
	for _, name := range []string{"sums", "seen"} { // nothing is in flight afterwards
		if err := w.client.Stop(t.Context(), name); err != nil {
			t.Fatal(err)
		}
		w.state(t, name, "stopped")
	}
	if got := db.Rows(t, wrong)[0]; got != want {
		t.Errorf("at the end: %s, want %s", got, want)
	}
	weir("", "pipeline", "delete", "sums", "--yes")
	if left := db.Rows(t, "SELECT slot_name FROM pg_replication_slots"); len(left) > 0 {
		t.Errorf("a deleted pipeline has left the slots %q", left)
	}
}
