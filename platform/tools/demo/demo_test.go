package demo

import (
	"archive/zip"
	"bytes"
	"context"
	"flag"
	"io"
	"io/fs"
	"net/http"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/platform/api/weir/v1/weirv1connect"
	"github.com/weirstream/weir/platform/base/backoff"
	"github.com/weirstream/weir/platform/tools/cli/sdkbundle/pack"
)

var packAnew = flag.Bool("pack", false, "write fraud.zip anew")

// exampleFiles are the files of the fraud example that the demo runs.
func exampleFiles(t *testing.T) map[string][]byte {
	t.Helper()
	files, folder := map[string][]byte{}, os.DirFS(filepath.Join("../../..", fraudFolder))
	err := fs.WalkDir(folder, ".", func(name string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && (name == "remote" || name == "testdata"):
			return fs.SkipDir
		case strings.HasSuffix(name, "_test.go"):
		case path.Ext(name) == ".go", name == "go.mod", name == "pipeline.yaml":
			files[name], err = fs.ReadFile(folder, name)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return files
}

func TestEmbeddedExampleIsCurrent(t *testing.T) {
	want := exampleFiles(t)
	if *packAnew {
		data, err := pack.Zip(want)
		if err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile("fraud.zip", data, 0o644); err != nil {
			t.Fatal(err)
		}
		fraudZip = data
	}
	have, err := zip.NewReader(bytes.NewReader(fraudZip), int64(len(fraudZip)))
	if err != nil {
		t.Fatal(err)
	}
	if len(have.File) != len(want) || len(want) < 5 {
		t.Errorf("%d files, want %d", len(have.File), len(want))
	}
	for name, text := range want {
		if got, err := fs.ReadFile(have, name); err != nil || !bytes.Equal(got, text) {
			t.Errorf("%s is not as in %s (%v); run: go test ./platform/tools/demo -args -pack", name, fraudFolder, err)
		}
	}
}

// screen stops the demo once it has printed everything.
type screen struct {
	bytes.Buffer
	end context.CancelFunc
}

func (s *screen) Write(p []byte) (int, error) {
	if bytes.Contains(p, []byte("Weir is ready")) {
		defer s.end()
	}
	return s.Buffer.Write(p)
}

// The test runs outside the repository, like an installed binary.
func TestTheDemoShowsTheExpectedAlerts(t *testing.T) {
	if testing.Short() {
		t.Skip("-short: no example is compiled")
	}
	t.Chdir(t.TempDir())
	t.Setenv("GOPROXY", "off")
	const patience = 5 * time.Minute // a first build, on a machine with other work
	ctx, end := context.WithTimeout(t.Context(), patience)
	defer end()
	var log bytes.Buffer
	out := &screen{end: end}
	if err := Run(ctx, Options{Name: "fraud", Out: out, Log: &log}); err != nil {
		t.Errorf("%v\n%s", err, &log)
	}
	for _, want := range []string{"ALERT ", "2000 payments in", "nothing was lost or duplicated", "CREATE MATERIALIZED VIEW", "function state com.example/fraud-count/acct-"} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("%q is missing in\n%s", want, out)
		}
	}
}

func TestAnUnknownDemoIsRejected(t *testing.T) {
	t.Chdir(t.TempDir())
	for name, want := range map[string]string{"fruad": `"fruad"; available demos: flights, fraud, sql`, "flights": "from a clone of the Weir repository"} {
		if err := Run(t.Context(), Options{Name: name, Out: &bytes.Buffer{}, Log: &bytes.Buffer{}}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestWithoutGoTheDemoRunsSQLAndKeepsPublishing(t *testing.T) {
	t.Setenv("PATH", t.TempDir())
	var rejected bytes.Buffer
	if err := Run(t.Context(), Options{Name: "fraud", Out: &rejected, Log: io.Discard}); err == nil || rejected.Len() > 0 {
		t.Errorf("a demo that requires Go printed %q and returned %v", &rejected, err)
	}

	ctx, end := context.WithTimeout(t.Context(), 5*time.Minute)
	defer end()
	ready, done := make(chan struct{}), make(chan error, 1)
	out := &screen{end: func() { close(ready) }}
	go func() { done <- Run(ctx, Options{Listen: "127.0.0.1:0", Out: out, Log: io.Discard}) }()
	select {
	case <-ready:
	case err := <-done:
		t.Fatalf("the demo ended early: %v\n%s", err, out)
	}
	text := out.String()
	s := &stage{queries: weirv1connect.NewQueryServiceClient(http.DefaultClient, regexp.MustCompile(`http://[0-9.]+:\d+`).FindString(text))}
	for orders := 0; orders <= initialOrders; {
		var err error
		if _, orders, err = s.queryRevenue(ctx); !backoff.Sleep(ctx, viewPolling) {
			t.Fatalf("the view stays at %d orders: %v", orders, err)
		}
	}
	end()
	if err := <-done; err != nil || !strings.Contains(text, "shows SQL only") || !strings.Contains(text, "Tokyo") {
		t.Errorf("%v\n%s", err, text)
	}
}
