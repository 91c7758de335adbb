package main

import (
	"context"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"sync/atomic"
	"time"
)

const (
	// maxParts is the number of parts per object that the store accepts. S3 accepts 10,000.
	maxParts = 100

	minioUser     = "weir"
	minioPassword = "5ecret-5ecret"
	minioTimeout  = time.Minute
)

// objectStore is a MinIO server behind a proxy that counts and delays requests, and rejects objects of more than maxParts parts.
type objectStore struct {
	cmd         *exec.Cmd
	proxy       *httptest.Server
	highestPart atomic.Int64

	reads, readBytes, writtenBytes atomic.Int64
}

func startObjectStore(ctx context.Context, c config, dir string) (*objectStore, error) {
	if err := os.MkdirAll(filepath.Join(dir, "bucket"), 0o755); err != nil {
		return nil, err
	}
	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	target := &url.URL{Scheme: "http", Host: listener.Addr().String()}
	if err := listener.Close(); err != nil {
		return nil, err
	}
	s := &objectStore{cmd: exec.CommandContext(ctx, c.minio, "server", "--quiet", "--address", target.Host, dir)}
	s.cmd.Env = append(os.Environ(), "MINIO_ROOT_USER="+minioUser, "MINIO_ROOT_PASSWORD="+minioPassword, "MINIO_BROWSER=off", "MINIO_UPDATE=off", "HOME="+c.dir)
	if err := s.cmd.Start(); err != nil {
		return nil, fmt.Errorf("start MinIO (task tools installs it): %w", err)
	}
	forward := httputil.NewSingleHostReverseProxy(target)
	forward.ErrorLog = log.New(io.Discard, "", 0)                  // killed processes leave requests unfinished
	forward.Transport = &http.Transport{MaxIdleConnsPerHost: 1024} // the default would connect again for most concurrent reads
	forward.ModifyResponse = func(r *http.Response) error {
		if s.writtenBytes.Add(max(r.Request.ContentLength, 0)); r.Request.Method == http.MethodGet {
			s.reads.Add(1)
			r.Body = countingBody{r.Body, &s.readBytes}
		}
		return nil
	}
	s.proxy = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		part, _ := strconv.ParseInt(r.URL.Query().Get("partNumber"), 10, 64) // 0 for other requests
		if part > maxParts {
			http.Error(w, "<Error><Code>InvalidArgument</Code><Message>too many parts</Message></Error>", http.StatusBadRequest)
			return
		}
		for seen := s.highestPart.Load(); part > seen && !s.highestPart.CompareAndSwap(seen, part); {
			seen = s.highestPart.Load()
		}
		time.Sleep(c.latency)
		forward.ServeHTTP(w, r)
	}))
	for deadline := time.Now().Add(minioTimeout); ; time.Sleep(pollInterval) {
		if _, err = request(ctx, http.MethodGet, target.String()+"/minio/health/cluster", ""); err == nil {
			return s, nil
		}
		if time.Now().After(deadline) || ctx.Err() != nil {
			s.stop()
			return nil, fmt.Errorf("wait for MinIO: %w", err)
		}
	}
}

type countingBody struct {
	io.ReadCloser
	bytes *atomic.Int64
}

func (b countingBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	b.bytes.Add(int64(n))
	return n, err
}

// url returns the value of --blob.
func (s *objectStore) url() string {
	return "s3://bucket/weir?region=us-east-1&s3ForcePathStyle=true&endpoint=" + url.QueryEscape(s.proxy.URL)
}

func (s *objectStore) stop() {
	_ = s.cmd.Process.Kill() // it may have exited
	_ = s.cmd.Wait()
	s.proxy.Close()
}
