package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

const promisesScript = `import { filter, map } from "weir"
async function upper(s: string) {
  await null
  if (s.startsWith("bad")) throw new Error("no " + s)
  return s.toUpperCase()
}
export const later = map({ in: { s: "utf8" }, out: { s: "utf8" } }, (r, out) => {
  const emitted = upper(r.s).then((s) => out.emit({ s }))
  if (r.s === "bad, caught") emitted.catch(() => out.emit({ s: "caught" }))
  if (r.s === "throw") throw new Error("thrown")
})
export const never = filter({ in: { s: "utf8" } }, async () => false)
`

func TestPromiseCallbacksRunWithTheirRow(t *testing.T) {
	interpreted(t, "typescript")
	dir := t.TempDir()
	run := func(function, input string) (out, errs string) {
		pipeline := "pipeline: p\nmodule: f.ts\nsources: {in: {topic: in, format: json, columns: 's:utf8'}}\n" +
			"operators: {f: {function: " + function + ", input: in}}\nsinks: {out: {topic: out, input: f, format: json}}\n"
		for name, text := range map[string]string{"f.ts": promisesScript, "p.yaml": pipeline} {
			if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		out, errs, exit := weir(t, input, "run", filepath.Join(dir, "p.yaml"), "--input", "-", "--parallelism", "1")
		if exit != 0 {
			t.Fatalf("%s: exit %d: %s", function, exit, errs)
		}
		return out, errs
	}
	rows := func(values ...string) string {
		return `{"s":"` + strings.Join(values, `"}`+"\n"+`{"s":"`) + `"}` + "\n"
	}

	out, errs := run("later", rows("a", "bad", "throw", "bad, caught", "b"))
	if want := rows("A", "caught", "B"); out != want {
		t.Errorf("got\n%swant\n%s", out, want)
	}
	if strings.Count(errs, "Error: no bad") != 1 || strings.Count(errs, "Error: thrown") != 1 {
		t.Errorf("want one dead letter for the rejection and one for the exception, got\n%s", errs)
	}
	if out, errs := run("never", rows("a")); out != "" || !strings.Contains(errs, "the function is async") {
		t.Errorf("an async predicate passed %q: %s", out, errs)
	}
}
