package demo

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"runtime/debug"
	"strings"
	"sync"
	"time"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/api/weir/v1/weirv1connect"
	"github.com/weirstream/weir/platform/base/auth/localuser"
	"github.com/weirstream/weir/platform/server"
)

const (
	preferred  = "127.0.0.1:7070" // where the command line looks for a server
	partitions = 4
	batchSize  = 500
	quietFor   = 3 * time.Second // no alert for so long: the input is through
	giveUpLate = 60 * time.Second
)

// stage is a server and its clients.
type stage struct {
	out, log  io.Writer
	dir       string
	programs  []*exec.Cmd // that run beside the server
	server    server.Server
	topics    weirv1connect.TopicServiceClient
	modules   weirv1connect.ModuleServiceClient
	pipelines weirv1connect.PipelineServiceClient
	functions weirv1connect.FunctionServiceClient
	queries   weirv1connect.QueryServiceClient

	stopOrders context.CancelFunc
	background sync.WaitGroup
}

// open starts a server whose data go with it.
func open(ctx context.Context, o Options) (*stage, error) {
	dir, err := os.MkdirTemp("", "weir-demo-")
	if err != nil {
		return nil, err
	}
	log := slog.New(slog.NewTextHandler(o.Log, &slog.HandlerOptions{Level: slog.LevelError}))
	s, err := server.Start(ctx, server.Options{DataDir: filepath.Join(dir, "data"), Listen: cmp.Or(o.Listen, freeAddress(preferred)), Version: "demo", Log: log})
	if err != nil {
		return nil, errors.Join(err, os.RemoveAll(dir))
	}
	fmt.Fprintf(o.Out, "Started a temporary Weir server at %s\n", s.URL())
	return &stage{
		out: o.Out, log: o.Log, dir: dir, server: s, stopOrders: func() {},
		queries:   weirv1connect.NewQueryServiceClient(http.DefaultClient, s.URL()),
		topics:    weirv1connect.NewTopicServiceClient(http.DefaultClient, s.URL()),
		modules:   weirv1connect.NewModuleServiceClient(http.DefaultClient, s.URL()),
		pipelines: weirv1connect.NewPipelineServiceClient(http.DefaultClient, s.URL()),
		functions: weirv1connect.NewFunctionServiceClient(http.DefaultClient, s.URL()),
	}, nil
}

func (s *stage) close() error {
	s.stopOrders()
	s.background.Wait()
	for _, p := range s.programs {
		if p.Process.Kill() == nil {
			_ = p.Wait() // says that it was killed
		}
	}
	return errors.Join(s.server.Close(), os.RemoveAll(s.dir))
}

// freeAddress is the preferred one, or any if that is taken.
func freeAddress(preferred string) string {
	l, err := net.Listen("tcp", preferred)
	if err != nil || l.Close() != nil {
		return "127.0.0.1:0"
	}
	return preferred
}

// command is how the command line reaches the server.
func (s *stage) command() string {
	command := program()
	if s.server.URL() != "http://"+preferred {
		command += " --server " + s.server.URL()
	}
	return command
}

// program is how this program is called from a shell.
func program() string {
	self, err := os.Executable()
	if err != nil {
		return "weir"
	}
	if found, err := exec.LookPath("weir"); err == nil && found == self {
		return "weir"
	}
	if strings.Contains(self, "go-build") { // where go run keeps what it runs
		var settings []debug.BuildSetting
		if info, ok := debug.ReadBuildInfo(); ok {
			settings = info.Settings
		}
		return goRunCommand(settings)
	}
	return self
}

// goRunCommand returns a go run command with the given build's tags and cgo setting, so that it reuses that build.
func goRunCommand(settings []debug.BuildSetting) string {
	var env, flags string
	for _, s := range settings {
		switch s.Key {
		case "CGO_ENABLED":
			env = "CGO_ENABLED=" + s.Value + " "
		case "-tags":
			flags = "-tags " + s.Value + " "
		}
	}
	return env + "go run " + flags + "./platform/cmd/weir"
}

// deploy brings topics, the module and the pipeline of an example. The replacements
// are made in the pipeline's file.
func (s *stage) deploy(ctx context.Context, source, name string, topics []string, replace ...string) error {
	for _, topic := range topics {
		if _, err := s.topics.CreateTopic(ctx, connect.NewRequest(&weirv1.CreateTopicRequest{Name: topic, Partitions: partitions})); err != nil {
			return err
		}
	}
	fmt.Fprintf(s.out, "topics   %s: %d partitions each\n", strings.Join(topics, ", "), partitions)
	fmt.Fprintf(s.out, "module   %s: compiling from Go source; the first build takes a while\n", name)
	module := filepath.Join(s.dir, name+".wasm")
	if err := s.build(ctx, source, forWasm, "-buildmode=c-shared", "-o", module, "."); err != nil {
		return err
	}
	wasm, err := os.ReadFile(module)
	if err != nil {
		return err
	}
	fmt.Fprintf(s.out, "         %d KiB of WebAssembly; uploading\n", len(wasm)>>10)
	if _, err := s.modules.PushModule(ctx, connect.NewRequest(&weirv1.PushModuleRequest{Name: name, Wasm: wasm})); err != nil {
		return err
	}
	file, err := os.ReadFile(filepath.Join(source, "pipeline.yaml"))
	if err != nil {
		return err
	}
	text := strings.NewReplacer(replace...).Replace(string(file))
	if _, err := s.pipelines.ApplyPipeline(ctx, connect.NewRequest(&weirv1.ApplyPipelineRequest{File: text})); err != nil {
		return err
	}
	fmt.Fprintf(s.out, "pipeline %s: running\n\n", name)
	return nil
}

// publish publishes lines of JSON, keyed by one of their fields. Each is told to
// visit before.
func (s *stage) publish(ctx context.Context, topic, key string, in io.Reader, visit func(key string)) error {
	var records []*weirv1.Record
	send := func() error {
		if len(records) == 0 {
			return nil
		}
		_, err := s.topics.Publish(ctx, connect.NewRequest(&weirv1.PublishRequest{Topic: topic, Records: records}))
		records = nil
		return err
	}
	lines := bufio.NewScanner(in)
	for lines.Scan() {
		line := []byte(lines.Text())
		var fields map[string]any
		if err := json.Unmarshal(line, &fields); err != nil {
			return err
		}
		k, _ := fields[key].(string)
		visit(k)
		records = append(records, &weirv1.Record{Key: []byte(k), Value: line})
		if len(records) == batchSize {
			if err := send(); err != nil {
				return err
			}
		}
	}
	if err := lines.Err(); err != nil {
		return err
	}
	return send()
}

// follow gives the records of a topic, as JSON, until ctx ends.
func (s *stage) follow(ctx context.Context, topic string) <-chan string {
	out := make(chan string, 1024)
	go func() {
		defer close(out)
		stream, err := s.topics.Read(ctx, connect.NewRequest(&weirv1.ReadRequest{Topic: topic, From: &weirv1.ReadRequest_Start{Start: true}}))
		if err != nil {
			return
		}
		defer stream.Close()
		for stream.Receive() {
			for _, r := range stream.Msg().Records {
				text := r.Json
				if text == "" {
					text = string(r.Value)
				}
				out <- text
			}
		}
	}()
	return out
}

// watch hands over alerts until none comes any more, and says when the last one came.
func (s *stage) watch(ctx context.Context, alerts <-chan string, pipeline string, visit func(alert string)) (last time.Time, err error) {
	for late := time.After(giveUpLate); ; {
		var quiet <-chan time.Time
		if !last.IsZero() {
			quiet = time.After(quietFor)
		}
		select {
		case a, open := <-alerts:
			if !open {
				return last, context.Canceled
			}
			visit(a)
			last = time.Now()
		case <-quiet:
			return last, nil
		case <-late:
			return last, fmt.Errorf("timed out waiting for alerts; see: %s pipeline status %s", s.command(), pipeline)
		case <-ctx.Done():
			return last, ctx.Err()
		}
	}
}

// stay tells what to try, and shows what comes of it until ctx ends.
func (s *stage) stay(ctx context.Context, alerts <-chan string, visit func(alert string), try string) error {
	try = `
  query the live view, or stream the orders
    WEIR sql -e '` + revenueQuery + `'
    WEIR sql --follow -e 'SELECT * FROM orders WHERE amount > 190'` + try
	fmt.Fprintf(s.out, "\nWeir is ready at %s. Open it in a browser to see the console with live data.\n"+
		"Press Ctrl-C to stop the server and delete its data. In another terminal, try:\n%s", localuser.BrowserURL(s.server.URL()), strings.ReplaceAll(try, "WEIR", s.command()))
	for {
		select {
		case a, open := <-alerts:
			if !open {
				return nil
			}
			visit(a)
		case <-ctx.Done():
			return nil
		}
	}
}
