package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"

	"connectrpc.com/connect"
	"github.com/nats-io/nats.go"
	"github.com/prometheus/procfs"
	"golang.org/x/sync/errgroup"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/api/weir/v1/weirv1connect"
	"github.com/weirstream/weir/platform/base/testport"
)

const concurrentRequests = 10

const script = `SET 'pipeline.name' = 'p%[1]d';
CREATE TABLE i (k STRING, sent BIGINT) WITH ('connector' = 'topic', 'topic' = 'in%[1]d', 'format' = 'json');
CREATE TABLE o (k STRING, sent BIGINT, n BIGINT, PRIMARY KEY (k) NOT ENFORCED)
WITH ('connector' = 'topic', 'topic' = 'out%[1]d', 'format' = 'json');
INSERT INTO o SELECT k, MAX(sent), COUNT(*) FROM i GROUP BY k;`

// creator creates the topics and the pipeline with a number.
type creator interface {
	createTopics(ctx context.Context, i int) error
	createPipeline(ctx context.Context, i int) error
}

// server is the process that is measured.
type server struct {
	creator
	dir, url, natsAddress string
	process               *exec.Cmd
	conn                  *nats.Conn
}

func startServer(ctx context.Context, program string, flags []string) (*server, error) {
	httpPort, httpErr := testport.Reserve()
	natsPort, natsErr := testport.Reserve()
	if err := errors.Join(httpErr, natsErr); err != nil {
		return nil, err
	}
	dir, err := os.MkdirTemp("", "weir-fleet-")
	if err != nil {
		return nil, err
	}
	httpAddress, natsAddress := fmt.Sprint("127.0.0.1:", httpPort), fmt.Sprint("127.0.0.1:", natsPort)
	s := &server{dir: dir, url: "http://" + httpAddress, natsAddress: natsAddress}
	if program == "minimal" {
		s.creator, s.process = minimalClient{s}, exec.CommandContext(ctx, "/proc/self/exe", serveMinimalCommand, dir, natsAddress)
	} else {
		args := []string{"server", "--data-dir", dir, "--listen", httpAddress, "--nats-listen", natsAddress, "--log-level", "warn"}
		s.creator, s.process = weirClient{s.url}, exec.CommandContext(ctx, program, append(args, flags...)...)
	}
	if err := s.start(); err != nil {
		s.stop()
		return nil, err
	}
	return s, nil
}

// start waits for the line that the server prints when it is ready.
func (s *server) start() error {
	s.process.Stderr = os.Stderr
	stdout, err := s.process.StdoutPipe()
	if err == nil {
		err = s.process.Start()
	}
	if err == nil {
		_, err = bufio.NewReader(stdout).ReadString('\n')
	}
	if err == nil {
		s.conn, err = nats.Connect("nats://" + s.natsAddress)
	}
	return err
}

func (s *server) stop() {
	s.conn.Close()
	if p := s.process.Process; p != nil {
		_, _ = p.Kill(), s.process.Wait() // Wait reports the signal
	}
	os.RemoveAll(s.dir)
}

func createAll(ctx context.Context, count int, create func(context.Context, int) error) error {
	requests, ctx := errgroup.WithContext(ctx)
	requests.SetLimit(concurrentRequests)
	for i := range count {
		requests.Go(func() error { return create(ctx, i) })
	}
	return requests.Wait()
}

type usage struct {
	cpuSeconds              float64
	writtenBytes, peakBytes uint64
}

func (s *server) usage() (usage, error) {
	p, err := procfs.NewProc(s.process.Process.Pid)
	if err != nil {
		return usage{}, err
	}
	stat, statErr := p.Stat()
	io, ioErr := p.IO()
	status, statusErr := p.NewStatus()
	return usage{stat.CPUTime(), io.WriteBytes, status.VmHWM}, errors.Join(statErr, ioErr, statusErr)
}

type weirClient struct{ url string }

func (c weirClient) createTopics(ctx context.Context, i int) error {
	for _, prefix := range []string{"in", "out"} {
		request := &weirv1.CreateTopicRequest{Name: fmt.Sprint(prefix, i), Partitions: 1, Layout: weirv1.Layout_LAYOUT_RECORDS}
		if _, err := weirv1connect.NewTopicServiceClient(http.DefaultClient, c.url).CreateTopic(ctx, connect.NewRequest(request)); err != nil {
			return err
		}
	}
	return nil
}

func (c weirClient) createPipeline(ctx context.Context, i int) error {
	request := &weirv1.ApplyPipelineRequest{File: fmt.Sprintf(script, i)}
	_, err := weirv1connect.NewPipelineServiceClient(http.DefaultClient, c.url).ApplyPipeline(ctx, connect.NewRequest(request))
	return err
}
