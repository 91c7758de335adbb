package frontend

import (
	"os"
	"path/filepath"
	"reflect"
	"testing"

	"github.com/weirstream/weir/platform/plan/pipelinespec"
)

// Every pipeline that a front end can produce is restored unchanged from its stored form.
func TestAStoredPlanRoundTrips(t *testing.T) {
	var paths []string
	for _, pattern := range []string{"../planner/testdata/*.yaml", "../../../examples/*/*.yaml", "../../../examples/*/*.sql", "../../../examples/*/*/*.sql"} {
		found, err := filepath.Glob(pattern)
		if err != nil {
			t.Fatal(err)
		}
		paths = append(paths, found...)
	}
	read := 0
	for _, path := range paths {
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		f, problems := Parse(nil, Named(text, "p")).Pipeline()
		if len(problems) > 0 {
			continue
		}
		read++
		b, err := pipelinespec.Store(f)
		if err != nil {
			t.Fatalf("%s: %v", path, err)
		}
		back, err := pipelinespec.Stored(b)
		if err != nil {
			t.Fatalf("%s: %v", path, err)
		}
		if !reflect.DeepEqual(back, f) {
			t.Errorf("%s:\n%+v\nis not\n%+v", path, back, f)
		}
	}
	if read < 20 {
		t.Errorf("only %d of %d texts were read", read, len(paths))
	}
}

func TestAnUnusableStoredPlanIsRejected(t *testing.T) {
	b, err := pipelinespec.Store(&pipelinespec.Pipeline{})
	if err != nil {
		t.Fatal(err)
	}
	for i := range b {
		b[i] ^= 1
		if _, err := pipelinespec.Stored(b); err == nil {
			t.Errorf("byte %d", i)
		}
		b[i] ^= 1
	}
	for n := range b {
		if _, err := pipelinespec.Stored(b[:n]); err == nil {
			t.Errorf("%d bytes", n)
		}
	}
}
