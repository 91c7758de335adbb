// Package miniotest runs the MinIO server that .ci/tools.sh installs, with its own port and directory, for tests. It
// does not depend on the code under test.
package miniotest

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"github.com/weirstream/weir/platform/record/connector/connectortest"
)

// The credentials and the region for all buckets.
const (
	Key    = "weir"
	Secret = "5ecret-5ecret"
	Region = "us-east-1"
)

// Server is a running server.
type Server struct{ *connectortest.Process }

var shared = connectortest.Real[*Server]{Create: create, End: func(s *Server) { s.End() }}

// Shared returns the server of the test process. Without MinIO, the test is skipped, or fails if CI is set.
func Shared(t testing.TB) *Server {
	t.Helper()
	return shared.Shared(t)
}

// Stop stops the shared server, if it was started, and deletes its data. Call it from TestMain.
func Stop() { shared.Stop() }

// program returns the path at which .ci/tools.sh installs MinIO, in the bin directory of the module under test.
func program() string {
	for dir, _ := os.Getwd(); ; dir = filepath.Dir(dir) {
		if _, err := os.Stat(filepath.Join(dir, "go.mod")); err == nil || dir == filepath.Dir(dir) {
			return filepath.Join(dir, "bin/minio-server/bin/minio")
		}
	}
}

func create() (*Server, string) {
	if _, err := os.Stat(program()); err != nil {
		return nil, "MinIO is missing (go tool task tools installs it)"
	}
	p, why := connectortest.Begin([]string{program()}, func(p *connectortest.Process) error {
		return os.Mkdir(filepath.Join(p.Dir, "data"), 0o755)
	}, func(p *connectortest.Process) *exec.Cmd {
		c := exec.Command(program(), "server", "--quiet", "--address", p.Address(), filepath.Join(p.Dir, "data"))
		c.Env = append(os.Environ(), "MINIO_ROOT_USER="+Key, "MINIO_ROOT_PASSWORD="+Secret, "MINIO_BROWSER=off", "MINIO_UPDATE=off", "HOME="+p.Dir)
		return c
	}, func(p *connectortest.Process) error {
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+p.Address()+"/minio/health/cluster", nil)
		if err != nil {
			return err
		}
		resp, err := http.DefaultClient.Do(req)
		if err != nil {
			return err
		}
		_ = resp.Body.Close()
		if resp.StatusCode != http.StatusOK {
			return errors.New(resp.Status)
		}
		return nil
	})
	return &Server{p}, why
}

// Endpoint returns the server's address.
func (s *Server) Endpoint() string { return "http://" + s.Address() }

var buckets atomic.Int64

// Bucket creates a bucket and returns its name.
func (s *Server) Bucket(t testing.TB) string {
	t.Helper()
	name := fmt.Sprint("bucket-", buckets.Add(1))
	if err := os.MkdirAll(filepath.Join(s.Dir, "data", name), 0o755); err != nil {
		t.Fatal(err)
	}
	return name
}

// URL returns the URL of a bucket in the form that --blob accepts.
func (s *Server) URL(bucket, prefix string) string {
	return "s3://" + bucket + "/" + prefix + "?region=" + Region + "&s3ForcePathStyle=true&endpoint=" + url.QueryEscape(s.Endpoint())
}
