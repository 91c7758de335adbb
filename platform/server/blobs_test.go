package server

import (
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/platform/store/blob/s3test"
)

func TestAStoreThatDoesNotWorkIsSaidAtTheStart(t *testing.T) {
	t.Parallel()
	bucket := s3test.New(t)
	for address, want := range map[string]string{
		bucket.URL("absent", "x"): "the blob store s3://absent/x is not usable: test write: put object weir-probe/",
		"ftp://host/x":            `unknown scheme "ftp"`,
		"file://x":                "file:///DIRECTORY",
	} {
		_, err := launch(t.Context(), Options{DataDir: t.TempDir(), Listen: "127.0.0.1:0", BlobURL: address})
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v; want %q in it", address, err, want)
		}
	}
}

func TestTheStoreSetsHowOftenCheckpointsAreTaken(t *testing.T) {
	t.Parallel()
	for address, want := range map[string]time.Duration{"": 0, "file:///x": 0, "s3://b?region=x": 10 * time.Second, "gs://b": 10 * time.Second} {
		s := newController(&node{options: Options{DataDir: "/d", BlobURL: address}}).objects
		if got := s.checkpointInterval(); got != want {
			t.Errorf("%q: %s, want %s", address, got, want)
		}
	}
}
