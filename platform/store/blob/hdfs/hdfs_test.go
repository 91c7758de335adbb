package hdfs

import (
	"bytes"
	"crypto/rand"
	"errors"
	"io/fs"
	"net"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	hadoop "github.com/colinmarc/hdfs/v2"
	"github.com/weirstream/weir/platform/store/blob"
	"github.com/weirstream/weir/platform/store/blob/blobtest"
	"github.com/weirstream/weir/platform/store/blob/hdfs/hdfstest"
)

func TestParseAddress(t *testing.T) {
	got, err := ParseAddress("hdfs://ann@a,b:9000//x///y%20*")
	if want := (Address{"ann", []string{"a:8020", "b:9000"}, "hdfs://ann@a,b:9000/", "x/y%20*", Kerberos{}}); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, %v; want %+v", got, err, want)
	}
	for _, url := range []string{"hdfs:///x", "hdfs://a,/x", "hdfs://ann:secret@a/x", "a/x", "hdfs://a/x:y"} {
		if _, err := ParseAddress(url); err == nil {
			t.Errorf("%s is accepted", url)
		}
	}
}

func FuzzParseAddress(f *testing.F) {
	f.Add("hdfs://ann@a,[::1]:9000/x")
	f.Fuzz(func(t *testing.T, url string) {
		a, _ := ParseAddress(url)
		for _, node := range a.NameNodes {
			if _, _, err := net.SplitHostPort(node); err != nil {
				t.Error(err)
			}
		}
	})
}

func TestAgainstHDFS(t *testing.T) {
	url := hdfstest.Start(t)
	open := func(t *testing.T) blob.Store {
		s, err := OpenStore(url + rand.Text())
		check(t, err)
		return s
	}
	blobtest.RunFlat(t, open)

	t.Run("an object spans blocks and its directories are removed with it", func(t *testing.T) {
		s, content := open(t).(*Store), make([]byte, 3<<20+17)
		rand.Read(content)
		_, err := blob.PutBytes(t.Context(), s, "a/b/c", content)
		check(t, err)
		got, err := blob.ReadRange(t.Context(), s, "a/b/c", 1<<20-5, 2<<20)
		check(t, err)
		if !bytes.Equal(got, content[1<<20-5:][:2<<20]) {
			t.Error("the range differs from what was written")
		}
		check(t, s.Delete(t.Context(), "a/b/c"))
		if err := s.do(t.Context(), func(c *session) error { _, err := c.Stat(s.dir + "a"); return err }); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("the directory remains: %v", err)
		}
	})

	t.Run("a file with flushed data has no size until it is closed", func(t *testing.T) {
		a, err := ParseAddress(url)
		check(t, err)
		files, err := OpenFiles(a, nil)
		check(t, err)
		check(t, files.do(t.Context(), func(s *session) error {
			w, err := s.Create("/open")
			check(t, err)
			for range 2 {
				_, err = w.Write([]byte("row\n"))
				check(t, errors.Join(err, w.Hsync()))
			}
			if file, err := files.Stat(t.Context(), "open"); !errors.Is(err, ErrOpen) && (err != nil || file.SizeBytes != 8) {
				t.Errorf("size %d, error %v", file.SizeBytes, err)
			}
			for err = w.Close(); errors.Is(err, hadoop.ErrReplicating); err = w.Close() {
				time.Sleep(10 * time.Millisecond)
			}
			return err
		}))
		if file, err := files.Stat(t.Context(), "open"); err != nil || file.SizeBytes != 8 {
			t.Errorf("after closing: size %d, error %v", file.SizeBytes, err)
		}
	})

	t.Run("files are listed in key order", func(t *testing.T) {
		a, err := ParseAddress(url)
		check(t, err)
		files, err := OpenFiles(a, nil)
		check(t, err)
		for _, key := range []string{"in/a/1", "in/a-b", "in/a.c", "in/b", "in/c._COPYING_", "other"} {
			check(t, files.Create(t.Context(), key, []byte(key)))
		}
		if err := files.Create(t.Context(), "in/b", nil); !errors.Is(err, blob.ErrExists) {
			t.Errorf("second create: %v", err)
		}
		if err := files.Create(t.Context(), strings.Repeat("x", 256)+"/f", nil); err == nil || !strings.Contains(err.Error(), "limit=255") {
			t.Errorf("the error lacks the NameNode's explanation: %v", err)
		}
		var keys []string
		for f, err := range files.List(t.Context(), "in/", "in/a-b") {
			check(t, err)
			keys = append(keys, f.Key)
		}
		if want := []string{"in/a.c", "in/a/1", "in/b"}; !slices.Equal(keys, want) {
			t.Errorf("listed %v, want %v", keys, want)
		}
	})
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
