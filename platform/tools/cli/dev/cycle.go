package dev

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"connectrpc.com/connect"

	"github.com/weirstream/weir/abi/manifest"
	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/plan/frontend"
	"github.com/weirstream/weir/platform/plan/pipelinespec"
	"github.com/weirstream/weir/platform/plan/planner"
	"github.com/weirstream/weir/platform/tools/cli"
	"github.com/weirstream/weir/platform/tools/cli/modulebuild"
	"github.com/weirstream/weir/platform/tools/modulefile"
)

// Topics of a dev server have one partition, so that records come out in the
// order in which they went in.
const partitions = 1

// afresh is how a developer goes on when state cannot be read any more.
const afresh = "\n  to discard the state, rename the state or restart weir dev, which starts with empty state"

// project is an applied pipeline file.
type project struct {
	namespace string
	file      *pipelinespec.Pipeline // nil if a whole project was applied
	shown     cli.DevProject
}

func (l *loop) try(ctx context.Context) (project, error) {
	if l.options.Deploy != nil {
		shown, err := l.options.Deploy(ctx, l.url)
		return project{namespace: cli.DefaultNamespace, shown: shown}, err
	}
	text, err := os.ReadFile(l.options.Pipeline)
	if err != nil {
		return project{}, fmt.Errorf("read pipeline: %w", err)
	}
	script := frontend.Parse(nil, frontend.OfFile(text, l.options.Pipeline))
	l.declared = script.Processes()
	whole, pushed, err := l.typed(ctx, script)
	if err != nil {
		return project{}, err
	}
	file, problems := whole.Pipeline()
	if whole.MayInfer() { // only the server has the secrets that inference requires
		file, problems = &pipelinespec.Pipeline{Name: pipelinespec.Text{Value: whole.Name()}}, nil
	}
	if len(problems) > 0 {
		lines := make([]string, len(problems))
		for i, p := range problems {
			lines[i] = l.options.Pipeline + ":" + p.Error()
		}
		return project{}, fmt.Errorf("%s", strings.Join(lines, "\n"))
	}
	namespace := file.Namespace.Value
	if namespace == "" {
		namespace = cli.DefaultNamespace
	}
	paths := whole.ModulePaths()
	if err := modulefile.CheckNames(filepath.Dir(l.options.Pipeline), paths); err != nil {
		return project{}, err
	}
	for _, path := range paths {
		if slices.Contains(pushed, path) {
			continue
		}
		if err := l.buildAndPush(ctx, namespace, path); err != nil {
			return project{}, err
		}
	}
	for _, topic := range topicsOf(file) {
		_, err := l.topics.CreateTopic(ctx, connect.NewRequest(&weirv1.CreateTopicRequest{Namespace: namespace, Name: topic, Partitions: partitions}))
		if err != nil && connect.CodeOf(err) != connect.CodeAlreadyExists {
			return project{}, fmt.Errorf("cannot create topic %s: %w", topic, err)
		}
	}
	start := time.Now()
	r, err := l.pipelines.ApplyPipeline(ctx, connect.NewRequest(&weirv1.ApplyPipelineRequest{Namespace: namespace, File: string(text), AllowDroppedState: true}))
	if err != nil {
		return project{}, fmt.Errorf("apply %s: %w", l.options.Pipeline, err)
	}
	l.processes.retire()
	l.options.Say(cli.DevEvent{Step: cli.DevApplied, Text: applied(r.Msg), Took: time.Since(start)})
	return project{namespace, file, cli.DevProject{Topics: outputTopics(file), Pipelines: []string{file.Name.Value}}}, nil
}

// typed is the text with what it leaves out of its functions. For that the modules have to be there.
func (l *loop) typed(ctx context.Context, script *frontend.Script) (whole *frontend.Script, pushed []string, err error) {
	if !script.OmitsTypes() {
		return script, nil, nil
	}
	pushed = script.ModulePaths()
	for _, path := range pushed {
		if err := l.buildAndPush(ctx, cli.DefaultNamespace, path); err != nil {
			return nil, nil, err
		}
	}
	return script.Typed(func(name string) (planner.Module, bool) {
		r, err := l.modules.GetModule(ctx, connect.NewRequest(&weirv1.GetModuleRequest{Namespace: cli.DefaultNamespace, Name: name}))
		if err != nil {
			return planner.Module{}, false
		}
		m, err := manifest.Parse([]byte(r.Msg.GetManifestJson()))
		return planner.Module{Name: name, Manifest: m}, err == nil
	}), pushed, nil
}

// applied says what became of the state, which is what an edit may cost.
func applied(r *weirv1.ApplyPipelineResponse) string {
	p := r.GetPipeline()
	text := fmt.Sprintf("%s revision %d", p.GetName(), p.GetRevision())
	if r.GetUnchanged() {
		text += ", unchanged"
	}
	for _, s := range r.GetDiff().GetState() {
		switch s.GetKind() {
		case weirv1.StateChange_KIND_DROPPED:
			text += fmt.Sprintf(", state %s.%s dropped", s.GetOperator(), s.GetState())
		case weirv1.StateChange_KIND_NEW:
			text += fmt.Sprintf(", state %s.%s new", s.GetOperator(), s.GetState())
		}
	}
	return text
}

func topicsOf(f *pipelinespec.Pipeline) []string {
	var topics []string
	note := func(t string) {
		if t != "" && !slices.Contains(topics, t) {
			topics = append(topics, t)
		}
	}
	for _, s := range f.Sources {
		note(s.Topic.Value)
	}
	for _, t := range outputTopics(f) {
		note(t)
	}
	if f.Functions != nil {
		for _, in := range f.Functions.Ingress {
			note(in.Topic.Value)
		}
	}
	return topics
}

// outputTopics are those whose records are shown.
func outputTopics(f *pipelinespec.Pipeline) []string {
	var topics []string
	for _, s := range f.Sinks {
		topics = append(topics, s.Topic.Value)
	}
	if f.Functions != nil {
		for _, e := range f.Functions.Egress {
			topics = append(topics, e.Topic.Value)
		}
	}
	return topics
}

func (l *loop) buildAndPush(ctx context.Context, namespace, module string) error {
	path := module
	if !filepath.IsAbs(path) {
		path = filepath.Join(filepath.Dir(l.options.Pipeline), module)
	}
	start := time.Now()
	if m := (modulebuild.Module{Path: path, Command: l.options.Build}); m.Buildable() {
		l.options.Say(cli.DevEvent{Step: cli.DevCompiling, Text: module + "…"})
		if err := m.Build(ctx); err != nil {
			return err
		}
		l.options.Say(cli.DevEvent{Step: cli.DevBuilt, Text: module, Took: time.Since(start)})
	}
	wasm, beside, err := l.read(ctx, path)
	if errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("cannot read the module: %w; specify the build command with --build", err)
	}
	if err != nil {
		return fmt.Errorf("cannot read module %s: %w", module, err)
	}
	var assets []*weirv1.Asset
	for _, a := range beside {
		assets = append(assets, &weirv1.Asset{Name: a.Name, Data: a.Data})
	}
	start = time.Now()
	name := planner.ModuleName(module)
	r, err := l.modules.PushModule(ctx, connect.NewRequest(&weirv1.PushModuleRequest{Namespace: namespace, Name: name, Wasm: wasm, Assets: assets}))
	if err != nil {
		return fmt.Errorf("cannot push module %s: %w", name, err)
	}
	if !r.Msg.GetUnchanged() {
		l.options.Say(cli.DevEvent{Step: cli.DevPushed, Text: name, Took: time.Since(start)})
	}
	return nil
}

// follow feeds what is applied and shows what comes out, from the first record
// of each topic on.
func (l *loop) follow(ctx context.Context, p project) {
	for _, f := range l.feeds {
		f.namespace = p.namespace
	}
	for _, topic := range p.shown.Topics {
		if topic != "" {
			l.once("topic "+topic, func() { l.showRecords(ctx, p.namespace, topic) })
		}
	}
	for _, name := range p.shown.Pipelines {
		l.once("logs "+name, func() { l.showLogs(ctx, p.namespace, name) })
		l.once("dead letters "+name, func() { l.showDeadLetters(ctx, p.namespace, name) })
	}
}

// once starts what shows something, unless it is shown already.
func (l *loop) once(what string, show func()) {
	if l.following[what] {
		return
	}
	l.following[what] = true
	l.running.Go(show)
}

func (l *loop) showRecords(ctx context.Context, namespace, topic string) {
	s, err := l.topics.Read(ctx, connect.NewRequest(&weirv1.ReadRequest{Namespace: namespace, Topic: topic, From: &weirv1.ReadRequest_Start{Start: true}}))
	if err == nil {
		for s.Receive() {
			for _, r := range s.Msg().GetRecords() {
				value := r.GetValue()
				if r.GetJson() != "" {
					value = []byte(r.GetJson())
				}
				l.options.Output(topic, value)
			}
		}
		err = s.Err()
	}
	l.broken(ctx, "read topic "+topic, err)
}

func (l *loop) showLogs(ctx context.Context, namespace, name string) {
	s, err := l.pipelines.Logs(ctx, connect.NewRequest(&weirv1.LogsRequest{Namespace: namespace, Name: name, Follow: true}))
	if err == nil {
		for s.Receive() {
			for _, line := range s.Msg().GetLines() {
				l.options.Guest(line.GetLevel(), line.GetOperator(), line.GetText())
			}
		}
		err = s.Err()
	}
	l.broken(ctx, "read logs of "+name, err)
}

// showDeadLetters shows each record that the pipeline could not handle. A list
// that fails is asked for again; each complaint is made once.
func (l *loop) showDeadLetters(ctx context.Context, namespace, name string) {
	tick := time.NewTicker(look)
	defer tick.Stop()
	after, complaint := uint64(0), ""
	for {
		r, err := l.pipelines.ListDeadLetters(ctx, connect.NewRequest(&weirv1.ListDeadLettersRequest{Namespace: namespace, Name: name, After: after}))
		if err == nil {
			complaint = ""
			for _, d := range r.Msg.GetLetters() {
				after = d.GetId()
				where := fmt.Sprintf("%s/%d@%d.%d", d.GetTopic(), d.GetPartition(), d.GetSequence(), d.GetSourceRow())
				l.options.Guest("dead letter", d.GetOperator(), where+": "+d.GetReason())
			}
		} else if text := err.Error(); text != complaint {
			complaint = text
			l.broken(ctx, "list dead letters of "+name, err)
		}
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
	}
}

// broken tells of a stream that ended before the command did.
func (l *loop) broken(ctx context.Context, what string, err error) {
	if ctx.Err() == nil && err != nil {
		l.options.Say(cli.DevEvent{Step: cli.DevFailed, Text: what + ": " + describe(err)})
	}
}
