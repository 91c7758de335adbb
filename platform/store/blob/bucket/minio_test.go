package bucket

import (
	"bytes"
	"errors"
	"io"
	"os"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/connectors/shared/miniotest"
	"github.com/weirstream/weir/platform/store/blob"
	"github.com/weirstream/weir/platform/store/blob/blobtest"
)

func TestMain(m *testing.M) {
	_ = os.Setenv("AWS_EC2_METADATA_DISABLED", "true") // no test may contact the metadata service
	code := m.Run()
	miniotest.Stop()
	os.Exit(code)
}

// A real server can reject requests that the test server accepts.
func TestARealS3ServerImplementsStore(t *testing.T) {
	server := miniotest.Shared(t)
	t.Setenv("AWS_ACCESS_KEY_ID", miniotest.Key)
	t.Setenv("AWS_SECRET_ACCESS_KEY", miniotest.Secret)
	blobtest.RunFlat(t, func(t *testing.T) blob.Store { return openS3(t, server.URL(server.Bucket(t), "some/prefix"), Limits{}) })
	s := openS3(t, server.URL(server.Bucket(t), ""), Limits{})
	content := bytes.Repeat([]byte("0123456789abcde"), (2*DefaultPart+5)/15) // in three parts
	if _, err := s.Put(t.Context(), "large", bytes.NewReader(content)); err != nil {
		t.Fatal(err)
	}
	if got, err := blob.ReadRange(t.Context(), s, "large", DefaultPart-7, -1); err != nil || !bytes.Equal(got, content[DefaultPart-7:]) {
		t.Errorf("%d bytes, %v", len(got), err)
	}
	if _, err := s.Put(t.Context(), "large", bytes.NewReader(content)); !errors.Is(err, blob.ErrExists) {
		t.Errorf("again: %v", err)
	}
	if err := blob.Probe(t.Context(), openS3(t, server.URL("absent", ""), Limits{})); err == nil || !strings.Contains(err.Error(), "does not exist: create it") {
		t.Errorf("an absent bucket: %v", err)
	}
}

func TestFilesOfARealServerAreReplacedAndRemoved(t *testing.T) {
	server := miniotest.Shared(t)
	f, err := OpenFiles(server.Bucket(t), Access{Endpoint: server.Endpoint(), KeyID: miniotest.Key, Secret: miniotest.Secret}, Limits{})
	if err != nil {
		t.Fatal(err)
	}
	const key = "a folder/ø+&=%.txt"
	for _, text := range []string{"one", "", "three"} {
		if err := f.Replace(t.Context(), key, []byte(text)); err != nil {
			t.Fatal(err)
		}
		r, err := f.Open(t.Context(), key, 0)
		if err != nil {
			t.Fatal(err)
		}
		if got, err := io.ReadAll(r); err != nil || string(got) != text {
			t.Errorf("%q, %v, want %q", got, err, text)
		}
		_ = r.Close()
	}
	for range 2 {
		if err := f.Remove(t.Context(), key); err != nil {
			t.Error(err)
		}
	}
	if _, err := f.Stat(t.Context(), key); !errors.Is(err, blob.ErrNotFound) {
		t.Error(err)
	}
}
