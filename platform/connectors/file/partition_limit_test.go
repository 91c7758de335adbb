package file

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/connectors/shared/miniotest"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/store/blob/bucket"
	"github.com/weirstream/weir/platform/store/blob/s3test"
)

// writePartition publishes one row in a partition whose directory name has a length.
func writePartition(t *testing.T, files *bucket.Files, length int) error {
	rows := schema.MustParse("folder:utf8,n:int64,s:utf8")
	s := sinkOf(t, SinkConfig{Path: "out/", Bucket: files, RollBytes: 1, Rows: rows, Partition: []Part{{Column: 0}}})
	w, err := s.Open(t.Context(), connector.WriterID{Pipeline: "p", Sink: "s"})
	if err != nil {
		t.Fatal(err)
	}
	defer w.Close()
	b := batch.NewBuilder(rows)
	b.Column(0).AppendString(strings.Repeat("x", length-len("folder=")))
	b.Column(1).AppendInt64(1)
	b.Column(2).AppendString("a")
	b.EndRow(batch.NoTime)
	if err := w.Write(b.Finish("", 0)); err != nil {
		return err
	}
	txn, err := w.Prepare(t.Context(), 1)
	if err != nil {
		return err
	}
	return s.Publish(t.Context(), txn)
}

func TestLongDirectoryNamesAreWrittenIfTheStoreAcceptsThem(t *testing.T) {
	minio := miniotest.Shared(t)
	open := func(name, endpoint string) *bucket.Files {
		files, err := bucket.OpenFiles(name, bucket.Access{Endpoint: endpoint, Region: miniotest.Region, KeyID: miniotest.Key, Secret: miniotest.Secret}, bucket.Limits{Attempts: 1})
		if err != nil {
			t.Fatal(err)
		}
		return files
	}
	flat, mapped := filesOf(t, s3test.New(t), "secret", nil), open(minio.Bucket(t), minio.Endpoint())
	for _, c := range []struct {
		files    *bucket.Files
		length   int
		rejected bool
	}{{flat, 700, false}, {flat, 1024, true}, {mapped, 255, false}, {mapped, 256, true}} {
		if err := writePartition(t, c.files, c.length); errors.As(err, new(*connector.Refused)) != c.rejected || !c.rejected && err != nil {
			t.Errorf("%d bytes: got %v, want rejected = %t", c.length, err, c.rejected)
		}
	}
	for _, files := range []*bucket.Files{flat, mapped} {
		if lines := linesIn(t, files, "out/"); len(lines) != 1 {
			t.Errorf("got %q, want one row", lines)
		}
		for f := range files.List(t.Context(), "out/_weir_probe", "") {
			t.Errorf("the probe has left %q", f.Key)
		}
	}

	unavailable := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusServiceUnavailable) }))
	defer unavailable.Close()
	if err := writePartition(t, open("b", unavailable.URL), 256); err == nil || connector.ClassOf(err) != connector.Transient {
		t.Errorf("during an outage: %v", err)
	}
}

func TestHDFSLimitsDirectoryNames(t *testing.T) {
	p := &partitioned{sink: &Sink{cfg: SinkConfig{Bucket: struct{ Remote }{}}}}
	for length, want := range map[int]bool{255: false, 256: true} {
		if invalid, err := p.checkLength([]byte(strings.Repeat("x", length) + "/")); err != nil || (invalid != nil) != want {
			t.Errorf("%d bytes: got %v, %v", length, invalid, err)
		}
	}
}
