package dev

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/plan/pipelinespec"
	"github.com/weirstream/weir/platform/tools/cli"
)

// maxExampleBytes is the maximum size of a record in a suggested command.
const maxExampleBytes = 200

// ready waits until the applied pipeline is running, and prints how to send it a record.
func (l *loop) ready(ctx context.Context, p project) {
	if p.file == nil {
		l.options.Say(cli.DevEvent{Step: cli.DevReady, Text: l.url})
		return
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	s, err := l.pipelines.WatchPipeline(ctx, connect.NewRequest(&weirv1.WatchPipelineRequest{Namespace: p.namespace, Name: p.file.Name.Value}))
	for complaint := ""; err == nil && s.Receive(); {
		now := s.Msg().GetStatus().GetPipeline()
		if now.GetState() == "running" || now.GetState() == "finished" {
			break
		}
		if text := now.GetError(); text != "" && text != complaint {
			complaint = text
			l.options.Say(cli.DevEvent{Step: cli.DevFailed, Text: p.file.Name.Value + " is " + now.GetState() + ": " + text})
		}
	}
	if ctx.Err() != nil {
		return
	}
	l.options.Say(cli.DevEvent{Step: cli.DevReady, Text: l.url})
	if !l.shown {
		l.shown = true
		if line := l.example(p); line != "" {
			l.options.Say(cli.DevEvent{Step: cli.DevSend, Text: line})
		}
	}
}

// example returns a command that sends a record to the first input, using a record of the project's test cases if there
// is one. It returns an empty string for a pipeline that reads no topic.
func (l *loop) example(p project) string {
	topic, name := firstInput(p.file)
	if topic == "" {
		return ""
	}
	command := fmt.Sprintf("weir topic publish %s --server %s --file ", topic, l.url)
	if p.namespace != cli.DefaultNamespace {
		command = strings.Replace(command, " --server", " --namespace "+p.namespace+" --server", 1)
	}
	for _, file := range []string{"input.jsonl", "input." + name + ".jsonl"} {
		paths, _ := filepath.Glob(filepath.Join(l.options.Dir, "testdata", "*", file)) // the pattern is valid
		for _, path := range paths {
			if record := firstRecord(path); record != "" {
				return "echo '" + record + "' | " + command + "-"
			}
		}
	}
	return command + "FILE"
}

func firstInput(f *pipelinespec.Pipeline) (topic, name string) {
	for _, s := range f.Sources {
		if s.Topic.Value != "" {
			return s.Topic.Value, s.Name.Value
		}
	}
	if f.Functions != nil {
		for _, in := range f.Functions.Ingress {
			return in.Topic.Value, in.Name.Value
		}
	}
	return "", ""
}

// firstRecord returns the first line of a test case that contains only a record and can be quoted, or an empty string.
func firstRecord(path string) string {
	text, err := os.ReadFile(path)
	if err != nil {
		return ""
	}
	for line := range bytes.Lines(text) {
		line = bytes.TrimSpace(line)
		if len(line) > 0 && line[0] == '{' && len(line) <= maxExampleBytes && !bytes.Contains(line, []byte(`"@`)) && !bytes.ContainsRune(line, '\'') {
			return string(line)
		}
	}
	return ""
}
