package cli

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"
)

func TestErrorsHaveAJSONForm(t *testing.T) {
	dir := t.TempDir()
	write(t, dir, "weir-project.yaml", "project: p\nfiles: ['*.sql']")
	write(t, dir, "a.sql", "\nSELECT ${var:n}")
	write(t, dir, ".#a.sql", "\x00")
	var got struct {
		Error struct {
			Code     string
			Problems []fileProblem
		}
	}
	_, errs, exit := run(t, "", "", Local{}, "diff", dir, "--error-format", "json")
	if err := json.Unmarshal([]byte(errs), &got); err != nil || exit != ExitRefused || got.Error.Code != "rejected" || len(got.Error.Problems) != 1 {
		t.Fatalf("exit %d: %s", exit, errs)
	}
	if p := got.Error.Problems[0]; p.File != filepath.Join(dir, "a.sql") || p.Line != 2 || p.Column != 8 {
		t.Errorf("got %+v", p)
	}
	if _, errs, _ = run(t, "", "", Local{}, "--error-format", "json", "topic", "create"); !strings.HasPrefix(errs, `{"error":{"code":"usage","exit_code":2,"message":"missing argument`) {
		t.Error(errs)
	}
}

func TestAProjectIsNotDeployedByGuessing(t *testing.T) {
	for manifest, want := range map[string]string{
		"files: [sq/*.sql]":                      "matches no file",
		"files: [../*]":                          "matches no file",
		"files: []\nenvironments: {staging: {}}": "add --env with one of: staging",
	} {
		dir := t.TempDir()
		write(t, dir, "weir-project.yaml", "project: p\n"+manifest)
		if _, errs, exit := run(t, "", "", Local{}, "apply", dir); exit == 0 || !strings.Contains(errs, want) {
			t.Errorf("%s: exit %d: %s", manifest, exit, errs)
		}
	}
}

func TestAProjectDoesNotBuildTheWorkingDirectory(t *testing.T) {
	dir, working := t.TempDir(), t.TempDir()
	write(t, dir, "weir-project.yaml", "project: p\nfiles: ['*.sql']")
	write(t, dir, "m.py", "")
	for _, name := range []string{"a", "b"} {
		write(t, dir, name+".sql", "CREATE FUNCTION "+name+" LANGUAGE WASM AS 'm.py#f'")
	}
	write(t, working, "go.mod", "module other")
	write(t, working, "other.go", "package other")
	t.Chdir(working)
	server := httptest.NewServer(http.NotFoundHandler())
	defer server.Close()
	if _, errs, _ := run(t, server.URL, "", Local{}, "diff", dir); strings.Contains(errs, "compiling") {
		t.Error(errs)
	}
}
