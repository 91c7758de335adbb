package e2e

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/platform/connectors/postgres/postgrestest"
)

// The test follows the README of the example. 1,001 units above the included ones cost 500.5 cents.
func TestTheBillingExampleCorrectsAPrice(t *testing.T) {
	runtime, _ := filepath.Abs("../../../bin/python.wasm")
	if _, err := os.Stat(runtime); err != nil && os.Getenv("CI") == "" {
		t.Skip("bin/python.wasm is missing; run go tool task python")
	}
	t.Setenv("WEIR_PYTHON", runtime)
	if out, err := (Setup{Binary: built.binary}).Weir(t.Context(), nil, "test", "../../../examples/28-billing"); err != nil {
		t.Fatal(out, err)
	}
	db, dir, archive, alerts := postgrestest.Shared(t), t.TempDir(), t.TempDir(), make(chan string, 10)
	db.DropSlotsAfter(t)
	if err := os.CopyFS(dir, os.DirFS("../../../examples/28-billing")); err != nil {
		t.Fatal(err)
	}
	edit := func(file string, replacements ...string) {
		text, err := os.ReadFile(filepath.Join(dir, file))
		if err != nil || !strings.Contains(string(text), replacements[0]) {
			t.Fatal(file, err)
		}
		os.WriteFile(filepath.Join(dir, file), []byte(strings.NewReplacer(replacements...).Replace(string(text))), 0o600)
	}
	webhook := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		alerts <- string(body)
	}))
	defer webhook.Close()
	edit("weir-project.yaml", "postgres://localhost:5432/crm", db.URL(), "http://localhost:9000/quota", webhook.URL, "/tmp/billing/archive", archive)
	edit("sql/schema.sql", "'postgres',", "'"+postgrestest.Admin+"',")
	tables, _ := os.ReadFile(filepath.Join(dir, "crm.sql"))
	db.Exec(t, string(tables))
	t.Cleanup(func() { db.Exec(t, "DROP TABLE plans") })

	w := alone(t)
	weir := func(input string, args ...string) string {
		t.Helper()
		out, err := w.setup.Weir(t.Context(), strings.NewReader(input), append(args, "--namespace", "staging")...)
		if err != nil {
			t.Fatal(out, err)
		}
		return out
	}
	await := func(sql, want string) {
		t.Helper()
		for deadline := time.Now().Add(patience); ; time.Sleep(100 * time.Millisecond) {
			got, err := w.setup.Weir(t.Context(), nil, "sql", "--namespace", "staging", "-o", "csv", "-e", sql)
			if got == want {
				return
			} else if time.Now().After(deadline) {
				t.Fatalf("%s: got %q (%v), want %q\n%s", sql, got, err, want, weir("", "pipeline", "list"))
			}
		}
	}
	weir("", "namespace", "create", "staging")
	weir(postgrestest.Password, "secret", "set", "crm")
	weir("", "apply", dir, "--env", "staging")
	now := time.Now().UTC()
	event := func(id string, units int, at time.Time) string {
		return fmt.Sprintf(`{"id":%q,"account":"acme","units":%d,"used_at":%q}`+"\n", id, units, at.Format(time.RFC3339))
	}
	old := time.Date(2026, time.January, 5, 0, 0, 0, 0, time.UTC)
	weir(event("old", 300, old)+event("a", 1101, now)+event("a", 1101, now), "topic", "publish", "usage", "--file", "-", "--key", "account")
	const totals, charges = "SELECT units, cents FROM totals ORDER BY period", "SELECT cents FROM charges ORDER BY period"
	await(totals, "units,cents\n300,100\n1101,500\n")
	await("SELECT invoice, cents FROM invoices", "invoice,cents\nacme:2026-01,100\n")

	edit("billing.py", "* unit_cents)", `* unit_cents + Decimal("0.5"))`)
	preview := weir("", "diff", dir, "--env", "staging", "--preview")
	t.Log(preview)
	if strings.Count(preview, "differences in 1 of 2 keys") != 2 || strings.Count(preview, `"cents":501}`) != 2 { // totals and charges
		t.Error(preview)
	}
	if !strings.Contains(preview, "not previewed: it reads topic charges") { // invoices
		t.Error(preview)
	}
	plan := weir("", "apply", dir, "--env", "staging")
	t.Log(plan)
	if lines := strings.Split(plan, "\n"); !slices.Contains(lines, "* pipeline totals: rebuilt") || strings.Contains(plan, "archive") {
		t.Fatal(plan)
	}
	await(totals, "units,cents\n300,100\n1101,501\n")
	await(charges, "cents\n100\n501\n")
	weir("", "rollback", dir, "--env", "staging")
	await(totals, "units,cents\n300,100\n1101,500\n")
	await(charges, "cents\n100\n500\n")
	await("SELECT rate(1, 0, 0.5) AS cents", "cents\n0\n") // not the latest version of the module
	await("SELECT COUNT(*) AS n FROM invoices", "n\n1\n")

	weir(event("b", 1, now.Add(2*time.Minute)), "topic", "publish", "usage", "--file", "-", "--key", "account")
	select {
	case alert := <-alerts:
		if !strings.Contains(alert, `"units":1101`) {
			t.Error(alert)
		}
	case <-time.After(patience):
		t.Error("the quota caused no alert")
	}
}
