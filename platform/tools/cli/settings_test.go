package cli

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func TestFlagsComeFromTheEnvironmentAndAFile(t *testing.T) {
	file := filepath.Join(t.TempDir(), "server.yaml")
	// The file is saved as on Windows, with a byte-order mark and CRLF line endings.
	text := "\ufeff# the one in the cellar\r\ndata-dir: /from/file\r\nslots: 9\r\nrole: [controller, gateway]\r\nauth: off\r\npostgres: :7432\r\nnode_id: n1\r\nblob:\r\n"
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	t.Setenv("WEIR_SERVER_CONFIG", file)
	t.Setenv("WEIR_SERVER_SLOTS", "7")
	t.Setenv("WEIR_SERVER_LOG_LEVEL", "warn")
	t.Setenv("WEIR_SERVER_SERVICE_HOST", "10.0.0.1") // as Kubernetes does for a service weir-server
	var got ServerOptions
	local := Local{RunServer: func(_ context.Context, o ServerOptions) error { got = o; return nil }}
	if _, errs, exit := run(t, "", "", local, "server", "--log-level", "debug"); exit != 0 {
		t.Fatalf("exit %d: %s", exit, errs)
	}
	if got.DataDir != "/from/file" || got.Slots != 7 || got.LogLevel != "debug" || !slices.Equal(got.Roles, []string{"controller", "gateway"}) ||
		got.Auth != "off" || got.Postgres != ":7432" || got.NodeID != "n1" || got.BlobURL != "" || got.Listen != "127.0.0.1:7070" {
		t.Errorf("%+v", got)
	}
}

func TestInvalidSettingsAreRejectedWithTheirLine(t *testing.T) {
	local := Local{RunWorker: func(context.Context, WorkerOptions) error { t.Error("it runs"); return nil }}
	for text, want := range map[string]string{
		"join: http://a\nslot: 3":      "line 2: slot: unknown flag; did you mean \"slots\"?",
		"join: http://a\nslots: many":  "line 2: slots: ",
		"slots: 1\nslots: 2":           "slots",
		"- slots":                      "line 1: expected a mapping with entries of the form NAME: VALUE",
		"slots: [1, 2]":                "line 1: slots: expected a single value, not a list",
		"join: {a: b}":                 "line 1: join: expected a string, a number or a boolean",
		"server: http://127.0.0.1:707": "line 1: server: unknown flag",
	} {
		file := filepath.Join(t.TempDir(), "worker.yaml")
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if _, errs, exit := run(t, "", "", local, "worker", "--config", file); exit != ExitUsage || !strings.Contains(errs, want) {
			t.Errorf("%q: exit %d, %s; want %s", text, exit, errs, want)
		}
	}
	t.Setenv("WEIR_WORKER_SLOTS", "many")
	if _, errs, exit := run(t, "", "", local, "worker", "--join", "http://a"); exit != ExitUsage || !strings.Contains(errs, "WEIR_WORKER_SLOTS: ") {
		t.Errorf("exit %d, %s", exit, errs)
	}
}
