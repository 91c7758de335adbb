package modulebuild

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

func write(t *testing.T, dir string, files map[string]string) {
	t.Helper()
	for name, text := range files {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
}

// begin creates and builds a project whose module is a copy of its source.
func begin(t *testing.T) (dir string, m Module) {
	t.Helper()
	t.Setenv("XDG_CACHE_HOME", t.TempDir())
	t.Setenv("HOME", t.TempDir())
	top := t.TempDir()
	dir = filepath.Join(top, "p")
	write(t, top, map[string]string{
		"sdk/sdk.c": "one", "p/main.c": "one", "p/build.sh": "cat main.c >m.wasm\n", "p/go.mod": "module p\nreplace x => ../sdk\n",
		"p/testdata/a/input.jsonl": "{}", "p/pipeline.yaml": "pipeline: p", "p/README.md": "it", "p/.git/HEAD": "x",
		"p/functions/pom.xml": "<project/>",
	})
	m = Module{Path: filepath.Join(dir, "m.wasm")}
	if got := m.State(); got != Missing {
		t.Fatalf("before a build: %v", got)
	}
	if err := m.Build(t.Context()); err != nil {
		t.Fatal(err)
	}
	if got := m.State(); got != Current {
		t.Fatalf("after a build: %v", got)
	}
	return dir, m
}

func TestAModuleIsCurrentUntilItsSourceChanges(t *testing.T) {
	for name, c := range map[string]struct {
		files map[string]string
		want  State
	}{
		"its code":                         {map[string]string{"main.c": "two"}, Changed},
		"a new file":                       {map[string]string{"deep/more.h": ""}, Changed},
		"the SDK that go.mod names":        {map[string]string{"../sdk/sdk.c": "two"}, Changed},
		"how it is built":                  {map[string]string{"build.sh": "cat main.c main.c >m.wasm\n"}, Changed},
		"the module, by somebody else":     {map[string]string{"m.wasm": "three"}, Current},
		"a server's data folder and logs":  {map[string]string{"weir-data/lock": "", "weir-data/cache/wasm/x": "", "weir-data/nats/1.blk": "x", "server.out": "x"}, Current},
		"what Cargo has compiled":          {map[string]string{"target/CACHEDIR.TAG": "", "target/release/deps/x.d": "x"}, Current},
		"what Maven has compiled":          {map[string]string{"functions/target/classes/x.class": "x"}, Current},
		"tests, texts and the pipeline":    {map[string]string{"testdata/a/input.jsonl": "{}{}", "pipeline.yaml": "pipeline: q", "README.md": "", "a_test.go": "x", ".git/HEAD": "y"}, Current},
		"the same, written at a later day": {map[string]string{"main.c": "one"}, Current},
	} {
		t.Run(name, func(t *testing.T) {
			dir, m := begin(t)
			write(t, dir, c.files)
			for f := range c.files {
				if later := time.Now().Add(time.Hour); os.Chtimes(filepath.Join(dir, f), later, later) != nil {
					t.Fatal(f)
				}
			}
			if got := m.State(); got != c.want {
				t.Errorf("%v, want %v", got, c.want)
			}
		})
	}
}

func TestEmbeddableFilesCountAsSource(t *testing.T) {
	dir, m := begin(t)
	write(t, dir, map[string]string{"main.go": "package main\n//go:embed rules.yaml\nvar rules string\n", "rules.yaml": "one"})
	if err := m.Build(t.Context()); err != nil || m.State() != Current {
		t.Fatal(err)
	}
	write(t, dir, map[string]string{"rules.yaml": "two"})
	if got := m.State(); got != Changed {
		t.Errorf("%v", got)
	}
}

func TestAnExternallyBuiltModuleIsCheckedByTimeOnce(t *testing.T) {
	dir, m := begin(t)
	at := func(name string, hours int) {
		when := time.Now().Add(time.Duration(hours) * time.Hour)
		if err := os.Chtimes(filepath.Join(dir, name), when, when); err != nil {
			t.Fatal(err)
		}
	}
	write(t, dir, map[string]string{"m.wasm": "built by hand", "main.c": "two"})
	at("main.c", 2)
	if got := m.State(); got != Changed {
		t.Errorf("the source is newer: %v", got)
	}
	at("m.wasm", 3)
	if got := m.State(); got != Current {
		t.Errorf("the module is newer: %v", got)
	}
	at("main.c", 4) // as a checkout does
	if got := m.State(); got != Current {
		t.Errorf("the same source at another time: %v", got)
	}
	write(t, dir, map[string]string{"main.c": "three"})
	at("main.c", 1)
	if got := m.State(); got != Changed {
		t.Errorf("another source with an old time: %v", got)
	}
}

func TestAModuleIsRebuiltWithItsLastCommand(t *testing.T) {
	dir, m := begin(t)
	m.Command = "printf 'by hand' >m.wasm"
	if err := m.Build(t.Context()); err != nil {
		t.Fatal(err)
	}
	write(t, dir, map[string]string{"main.c": "two"})
	again := Find(m.Path)
	if got := again.State(); got != Changed {
		t.Fatalf("%v", got)
	}
	if err := again.Build(t.Context()); err != nil || again.State() != Current {
		t.Fatal(err)
	}
	if b, err := os.ReadFile(m.Path); err != nil || string(b) != "by hand" {
		t.Errorf("%q, %v", b, err)
	}
}

func TestAFailedBuildReportsItsOutputAndMissingTools(t *testing.T) {
	dir, m := begin(t)
	for script, tools := range map[string]bool{"echo no such type >&2; exit 1": true, "no-such-compiler main.c": false} {
		write(t, dir, map[string]string{"build.sh": script})
		err := m.Build(t.Context())
		if err == nil || errors.Is(err, ErrToolNotInstalled) == tools || !strings.Contains(err.Error(), "no") {
			t.Errorf("%s: %v", script, err)
		}
	}
	if (Module{Path: filepath.Join(t.TempDir(), "m.wasm")}).Buildable() {
		t.Error("nothing builds a file that stands alone")
	}
}
