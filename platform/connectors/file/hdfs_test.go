//go:build !light

package file

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/store/blob/hdfs/hdfstest"
)

func TestMarksInHDFS(t *testing.T) {
	remote, _, err := openHDFS(connector.Env{}, connector.Values{}, hdfstest.Start(t))
	if err != nil {
		t.Fatal(err)
	}
	attributes := remote.(attributeStore)
	t.Run("restored", func(t *testing.T) {
		checkFailover(t, remote, "out/", func() (Remote, string) {
			copyFiles(t, remote, "out/", remote, "copy/")
			names, err := attributes.ListAttributes(t.Context(), "out/")
			for _, name := range names {
				err = errors.Join(err, attributes.SetAttribute(t.Context(), "copy/", name))
			}
			if err != nil {
				t.Fatal(err)
			}
			return remote, "copy/"
		})
	})
	t.Run("too many attributes", func(t *testing.T) {
		if err := remote.Create(t.Context(), "full/_other", nil); err != nil {
			t.Fatal(err)
		}
		for i := range 32 { // the default of dfs.namenode.fs-limits.max-xattrs-per-inode
			if err := attributes.SetAttribute(t.Context(), "full/", fmt.Sprint("user.other", i)); err != nil {
				t.Fatal(err)
			}
		}
		var log bytes.Buffer
		s := sinkOf(t, SinkConfig{Path: "full/", Bucket: remote, RollBytes: 1, Log: slog.New(slog.NewTextHandler(&log, nil))})
		publishRow(t, s, 2, publishRow(t, s, 1, nil).Marks)
		if found := contentsOf(t, remote, "full/p-"); len(found) != 2 || !strings.Contains(log.String(), "cannot check") {
			t.Errorf("the directory contains %q, and the log is %q", found, &log)
		}
	})
}
