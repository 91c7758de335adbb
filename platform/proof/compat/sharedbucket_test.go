package compat

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/store/blob/s3test"
)

// Two released clusters have the same --blob URL, and neither has claimed it.
func TestUpgradedClustersThatShareABucketKeepEachOthersObjects(t *testing.T) {
	commits, bucket := recordedReleases(t), newBucket(t)
	first, _ := unpackRecording(t, "bucket", recording(commits[0], "bucket.tar.zst"), bucket)
	second, _ := unpackRecording(t, "bucket", recording(commits[1], "bucket.tar.zst"), bucket)
	theirs, shared := filepath.Join(second.Dir, "bucket", "weir"), filepath.Join(first.Dir, "bucket", "weir")
	must(t, os.RemoveAll(filepath.Join(theirs, "owner")))
	var objects []string
	must(t, fs.WalkDir(os.DirFS(theirs), ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		objects = append(objects, name)
		must(t, os.MkdirAll(filepath.Dir(filepath.Join(shared, name)), 0o755))
		return os.Rename(filepath.Join(theirs, name), filepath.Join(shared, name)) // both can have the same pipeline file
	}))
	loadBucket(t, bucket, filepath.Dir(shared))

	f := features()[0]
	first.serve(today(t))
	f.advance(first, 1)
	for _, f := range features() { // its job graphs and files become garbage
		first.weir("", "pipeline", "stop", f.name)
		first.weir("", "pipeline", "delete", f.name, "--yes")
	}
	first.stop()

	second.serve(today(t))
	second.await("the foreign claim", func() (bool, string) {
		status, err := second.client.Status(t.Context(), f.name)
		return strings.Contains(status.String(), "belongs to cluster"), fmt.Sprint(status, err)
	})
	second.stop()
	saved := t.TempDir()
	saveBucket(t, bucket, saved)
	for _, name := range objects {
		if _, err := os.Stat(filepath.Join(saved, "weir", name)); err != nil {
			t.Errorf("an object of the second cluster was deleted: %v", err)
		}
	}

	// The changelog's step gives the second cluster its own prefix.
	copied := t.TempDir()
	must(t, os.RemoveAll(filepath.Join(saved, "weir", "owner")))
	must(t, os.Rename(filepath.Join(saved, "weir"), filepath.Join(copied, "second")))
	loadBucket(t, bucket, copied)
	second.Args = append(second.Args, "--blob", bucket.URL(s3test.Bucket, "second"))
	second.serve(today(t))
	f.advance(second, 1)
}
