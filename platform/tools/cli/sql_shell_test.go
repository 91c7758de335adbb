package cli

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/tools/cli/lineeditor"
)

func TestTabCompletesTablesColumnsAndFunctions(t *testing.T) {
	s := &session{
		names: []string{"clicks", "clients", "orders"}, functions: []string{"COALESCE", "COUNT", "SUBSTRING"},
		columns: map[string][]string{"clicks": {"city", "clicked_at"}, "orders": {"price"}},
	}
	for _, c := range []struct{ line, want string }{
		{"SELECT * FROM ord", "SELECT * FROM orders "},
		{"SELECT * FROM cl", "SELECT * FROM cli"},
		{"SELECT subst", "SELECT SUBSTRING("},
		{"SELECT price FROM orders WHERE\npr", "SELECT price FROM orders WHERE\nprice "},
		{"SELECT 'it''s ord", "SELECT 'it''s ord\t"},
		{"SELECT 'a' FROM ord", "SELECT 'a' FROM orders "},
		{"SELECT pr", "SELECT pr"}, // the column is not in a table of the statement
	} {
		if got, at, _ := s.complete(c.line, len(c.line)); got != c.want || at != len(c.want) {
			t.Errorf("%q becomes %q", c.line, got)
		}
	}
	if _, _, listed := s.complete("SELECT co", len("SELECT co")); !slices.Equal(listed, []string{"COALESCE", "COUNT"}) {
		t.Errorf("listed: %q", listed)
	}
	if _, found := s.completions("SELECT ci FROM clicks", len("SELECT ci")); !slices.Equal(found, []string{"city"}) {
		t.Errorf("%q", found)
	}
}

func TestDefinitionsOnOneLineFormOneScript(t *testing.T) {
	for input, want := range map[string]string{
		"SET 'a' = 'b'; CREATE TABLE t (x INT); SELECT 1;": "SET 'a' = 'b'; CREATE TABLE t (x INT);",
		"SET 'a' = 'b';\nCREATE TABLE t (x INT);":          "SET 'a' = 'b';",
		"SET 'a' = 'b'; CREATE TABLE t (":                  "SET 'a' = 'b';",
		"SELECT 1; SELECT 2;":                              "SELECT 1;",
	} {
		if script, rest, _ := cutScript(input); script != want || script+rest != input {
			t.Errorf("%q is cut into %q and %q", input, script, rest)
		}
	}
}

func TestShellRecallsWholeStatements(t *testing.T) {
	t.Parallel()
	home := t.TempDir()
	s := startShell(t, home)
	s.press("SELECT 1 -- one;\r")
	s.sees("weir> SELECT 1 -- one;\n   ->")
	s.runs("+ 2;\r", "SELECT 1 -- one;\n+ 2;")
	s.runs(keyUp+"\r", "SELECT 1 -- one;\n+ 2;")
	s.runs("SELECT COUNT(*) FROM a;\r", "SELECT COUNT(*) FROM a;")
	s.runs("SELECT COUNT(*) FROM b;\r", "SELECT COUNT(*) FROM b;")
	s.quit("\x04")

	s = startShell(t, home)
	s.runs(strings.Repeat(keyUp, 3)+"\r", "SELECT 1 -- one;\n+ 2;")
	s.runs(keyCtrlR+"count(*)(\x7f\r", "SELECT COUNT(*) FROM b;")
	s.runs(keyCtrlR+"count(*)"+keyCtrlR+"\r", "SELECT COUNT(*) FROM a;")
	s.quit("exit\r")
}

func TestShellEditsInput(t *testing.T) {
	t.Parallel()
	s := startShell(t, t.TempDir())
	s.runs("SELECT\rnonsense\x03SELECT 'é'; "+strings.Repeat(keyLeft, 3)+"日本e\u0301x\r", "SELECT 'é日本e\u0301x';")
	s.runs("SELECT * FROM ord\t;\r", "SELECT * FROM orders ;")
	s.runs("\x1b[200~SELECT\t'a;\rb'; -- first\rSELECT 2;\x1b[201~\r", "SELECT\t'a;\nb';", "SELECT 2;")
	s.press("SELECT wait; SELECT skipped;\r")
	s.receives("SELECT wait;")
	s.press("\x03")
	s.sees("canceled\nweir>")
	s.runs("SELECT 3;\r", "SELECT 3;")
	s.quit("\\q\r")
}

func TestShellUsesTheWidthOfTheTerminal(t *testing.T) {
	t.Parallel()
	s := startShell(t, t.TempDir())
	s.press(strings.Repeat("\r", shellRows)) // redrawing is hardest in the last row
	s.runs("SELECT 1;\r", "SELECT 1;")
	long := "SELECT " + strings.Repeat("x", 110)
	s.press(long)
	s.sees("3 rows\nweir> " + long)
	s.runs(";\r", long+";")
	s.resize(60)
	s.press(long + "\ry" + keyLeft + "-")
	s.sees("3 rows\nweir> " + long[:54] + "\n" + long[54:114] + "\n" + long[114:] + "\n   -> -y")
}

func TestShellCommands(t *testing.T) {
	t.Parallel()
	s := startShell(t, t.TempDir(), "EDITOR=sh -c 'sed s/old/new/ \"$0\" > \"$0.tmp\" && mv \"$0.tmp\" \"$0\"'")
	s.runs("SELECT old;\r", "SELECT old;")
	s.sees("value\nNULL\n'NULL'\n·[2J\n3 rows\nweir>")
	s.runs("\\e\r", "SELECT new;")
	s.press("\\e\r") // the editor changes nothing
	s.sees("3 rows\nweir> \\e\nweir>")
	s.awaitPrompt()
	s.press("SELECT 2, old\r\\e\r")
	s.sees("weir> SELECT 2, new\n   ->")
	s.runs(";\r", "SELECT 2, new\n;")
	s.runs("\\x\r\\timing on\rSELECT 3;\r", "SELECT 3;")
	s.sees("-[ RECORD 1 ]-\nvalue  NULL\n-[ RECORD 2 ]-\nvalue  'NULL'\n")
	s.sees("3 rows\ntime: ")
	s.press("\\x off\r\\d\r")
	s.sees("table   kind\norders  topic\n")
	s.press("\\z\r")
	s.sees(`error: unknown command \z`)
}

func TestAFailedEditorDoesNotRepeatAStatement(t *testing.T) {
	t.Parallel()
	s := startShell(t, t.TempDir(), "EDITOR=false")
	s.runs("SELECT 1;\r", "SELECT 1;")
	for failures := 1; failures <= 2; failures++ {
		s.press("\\e\r")
		s.await("the error", func() bool { return strings.Count(s.text(), "the statement was not run") == failures })
		s.awaitPrompt()
	}
	s.runs("SELECT 2;\r", "SELECT 2;")
}

func TestTheHistoryFileContainsNoPassword(t *testing.T) {
	for option, stored := range map[string]bool{
		"'password' = 'hunter2'":            false,
		"'password' /* c */ = 'hunter2'":    false,
		`'password'="hunter2"`:              false,
		"'url' = 'postgres://u:hunter2@db'": false,
		"'password' = '${secret:db}'":       true,
		"'url' = 'postgres://db:5432/shop'": true,
	} {
		path := filepath.Join(t.TempDir(), "history")
		s := &session{history: lineeditor.OpenHistory(path)}
		s.remember("SELECT 1;")
		s.remember("CREATE TABLE t (a INT) WITH ('connector' = 'postgres', " + option + ");")
		if file, err := os.ReadFile(path); err != nil || strings.Contains(string(file), option) != stored {
			t.Errorf("%s: the file contains %q, %v", option, file, err)
		}
	}
}
