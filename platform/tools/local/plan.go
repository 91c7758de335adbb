// Package local runs a pipeline in this process over files, without a server:
// bounded runs and tests of pipelines. It has no checkpoints, because a run that
// fails is simply run again. It must not know the catalog, the log or the API.
package local

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strings"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/manifest"
	"github.com/weirstream/weir/platform/base/memory"
	"github.com/weirstream/weir/platform/base/nearest"
	connectors "github.com/weirstream/weir/platform/connectors/all"
	"github.com/weirstream/weir/platform/plan/frontend"
	"github.com/weirstream/weir/platform/plan/pipelinespec"
	"github.com/weirstream/weir/platform/plan/planner"
	"github.com/weirstream/weir/platform/plan/sql/budget"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/store/blob/memblob"
	"github.com/weirstream/weir/platform/store/modules"
	"github.com/weirstream/weir/platform/tools/modulefile"
	"github.com/weirstream/weir/platform/topics/jetstream"
	"github.com/weirstream/weir/wasmhost"
)

// ProblemsError is a pipeline file that cannot be planned.
type ProblemsError struct {
	File     string
	Problems []pipelinespec.Problem
}

func (e *ProblemsError) Error() string {
	lines := make([]string, len(e.Problems))
	for i, p := range e.Problems {
		lines[i] = e.File + ": " + p.Error()
	}
	return strings.Join(lines, "\n")
}

// project is a pipeline file with its modules compiled.
type project struct {
	dir     string
	isSQL   bool
	file    *pipelinespec.Pipeline
	meter   *budget.Meter // of planning
	host    *wasmhost.Host
	modules *modules.Store
	known   map[string]planner.Module
	started []*modulefile.Process
}

// open reads a pipeline file and the modules that it names by path. Modules
// says where others are, by name. For mayStream, see frontend.Script.CompileLocal.
func open(ctx context.Context, path string, paths map[string]string, mayStream bool) (*project, error) {
	var text []byte
	var err error
	if modulefile.Is(path) {
		text, err = Declared(ctx, path)
	} else {
		text, err = os.ReadFile(path)
	}
	if err != nil {
		return nil, fmt.Errorf("read pipeline: %w", err)
	}
	meter := budget.New(ctx, memory.NewRoot(memory.Budget(memory.DefaultLimit()))) // nothing else runs during planning
	script := frontend.Parse(meter, frontend.OfFile(text, path))
	describe := func(kind string, options json.RawMessage) (connector.Description, error) {
		return connectors.Describe(ctx, connectors.Environment{}, jetstream.DefaultNamespace, kind, options)
	}
	if mayStream { // otherwise supplied rows replace the databases
		script = script.CollatedSources(describe)
	}
	script, problems := script.Inferred(describe)
	if len(problems) > 0 {
		return nil, &ProblemsError{path, problems}
	}
	discard := meter.Scope()
	f, problems, err := script.CompileLocal(meter, mayStream)
	if err != nil {
		return nil, fmt.Errorf("plan %s: %w", path, err)
	}
	if len(problems) > 0 && !script.OmitsTypes() {
		return nil, &ProblemsError{path, problems}
	}
	files := script.ModulePaths()
	if f != nil {
		files = f.ModulePaths()
	}
	host, err := wasmhost.NewHost(ctx, wasmhost.Options{CacheDir: cacheDir()})
	if err != nil {
		return nil, err
	}
	p := &project{dir: filepath.Dir(path), isSQL: script.IsSQL(), file: f, meter: meter, host: host, modules: modules.New(host, memblob.New(memblob.Options{})), known: map[string]planner.Module{}}
	if err := errors.Join(p.load(ctx, files, paths, script.Processes()), p.loadInline(ctx, path, script)); err != nil {
		return nil, errors.Join(err, p.close())
	}
	if script.OmitsTypes() { // the modules know it
		discard()
		p.file, problems, err = script.Typed(p.Module).CompileLocal(meter, mayStream)
		if err := planningError(path, problems, err); err != nil {
			return nil, errors.Join(err, p.close())
		}
	}
	return p, nil
}

// cacheDir keeps compiled modules from run to run; empty if there is no such place.
func cacheDir() string {
	dir, err := os.UserCacheDir()
	if err != nil {
		return ""
	}
	return filepath.Join(dir, "weir", "wasm")
}

func (p *project) load(ctx context.Context, files []string, paths map[string]string, processes map[string]*manifest.Process) error {
	if err := modulefile.CheckNames(p.dir, files); err != nil {
		return err
	}
	names := map[string]string{} // name -> path
	for _, module := range files {
		file := module
		if !filepath.IsAbs(file) {
			file = filepath.Join(p.dir, file)
		}
		names[planner.ModuleName(module)] = file
	}
	for name, file := range paths {
		names[name] = file
	}
	for name, file := range names {
		wasm, assets, err := p.read(ctx, file, processes[name] != nil)
		if errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("cannot read module %s: %w; build it first", name, err)
		}
		if err != nil {
			return fmt.Errorf("cannot read module %s: %w", name, err)
		}
		if err := p.push(ctx, name, wasm, assets); err != nil {
			return fmt.Errorf("%s: %w", file, err)
		}
	}
	return nil
}

// read returns the contents of a module. It starts a script that runs in a process, in place of the pipeline's own.
func (p *project) read(ctx context.Context, file string, inProcess bool) ([]byte, []frame.Asset, error) {
	if !inProcess {
		return modulefile.Read(file)
	}
	process, err := modulefile.StartProcess(ctx, file)
	if err != nil {
		return nil, nil, err
	}
	p.started = append(p.started, process)
	return process.Module, process.Models, nil
}

// loadInline loads the inline functions of a pipeline file.
func (p *project) loadInline(ctx context.Context, path string, script *frontend.Script) error {
	for _, f := range script.InlineFunctions() {
		wasm, assets, err := modulefile.FromSource(f.File, f.Source)
		if err == nil {
			err = p.push(ctx, f.Module, wasm, assets)
		}
		if err != nil {
			return &ProblemsError{path, []pipelinespec.Problem{f.Problem(err)}}
		}
	}
	return nil
}

func (p *project) push(ctx context.Context, name string, wasm []byte, assets []frame.Asset) error {
	pushed, err := p.modules.Push(ctx, wasm, assets...)
	if err == nil {
		p.known[name] = planner.Module{Name: name, Digest: pushed.Digest.String(), Manifest: pushed.Manifest}
	}
	return err
}

func (p *project) close() error {
	err := p.host.Close(context.Background())
	for _, process := range p.started {
		err = errors.Join(err, process.Close())
	}
	return err
}

// plan makes the job graph. Every topic that the file names is taken to exist.
func (p *project) plan(path string) (*planner.Plan, error) {
	plan, problems, err := planner.MakeMetered(p.meter, p.file, p, nil)
	return plan, planningError(path, problems, err)
}

// planningError returns why a step of planning has failed, or nil.
func planningError(path string, problems []pipelinespec.Problem, err error) error {
	switch {
	case err != nil:
		return fmt.Errorf("plan %s: %w", path, err)
	case len(problems) > 0:
		return &ProblemsError{path, problems}
	}
	return nil
}

// Module gives a module of the project.
func (p *project) Module(name string) (planner.Module, bool) {
	m, ok := p.known[name]
	return m, ok
}

// ModuleNames lists the project's modules.
func (p *project) ModuleNames() []string {
	var out []string
	for name := range p.known {
		out = append(out, name)
	}
	return out
}

// Topic stands for a file: every topic is there.
func (p *project) Topic(name string) (jetstream.Topic, bool) {
	return jetstream.Topic{Name: name}.Normalize(), true
}

// TopicNames is empty: there is nothing to choose among.
func (p *project) TopicNames() []string { return nil }

// HasSecret takes any name: sources and sinks, which use secrets, are replaced.
func (p *project) HasSecret(string) bool { return true }

// outputName is the name that the manifest gives to what a sink takes.
func (p *project) outputName(operator string, number int) (name string, main bool) {
	for _, o := range p.file.Operators {
		if o.Name.Value != operator || o.Function.Value == "" {
			continue
		}
		module := o.Module.Value
		if module == "" {
			module = p.file.Module.Value
		}
		m, ok := p.known[planner.ModuleName(module)]
		if !ok {
			break
		}
		if f := m.Manifest.Function(o.Function.Value); f != nil && number < len(f.Outputs) {
			return f.Outputs[number].Name, number == 0
		}
	}
	return "", number == 0
}

// inputOf names the function's input that a source feeds, where that is one.
func (p *project) inputOf(o *pipelinespec.Operator, f *manifest.Function, source string) string {
	for i, in := range o.Inputs {
		if in.From.Value != source {
			continue
		}
		if in.Name.Value != "" {
			return in.Name.Value
		}
		if i < len(f.Inputs) {
			return f.Inputs[i].Name
		}
	}
	return ""
}

// sourceNamed finds the source that an input of a run or a test means: by its
// name, by the name of the function's input that it feeds, or the only one. It
// gives the id of its operator.
func (p *project) sourceNamed(name string) (string, error) {
	inputs := p.inputs()
	messages := p.file.Functions != nil && (name == messagesInput || name == "" && len(inputs) == 0)
	switch {
	case messages:
		return planner.MessagesID, nil
	case name == "" && len(inputs) == 1:
		return inputs[0].id, nil
	}
	var names []string
	for _, in := range inputs {
		if in.name == name {
			return in.id, nil
		}
		names = append(names, in.name)
	}
	for i := range p.file.Operators {
		o := &p.file.Operators[i]
		module := o.Module.Value
		if module == "" {
			module = p.file.Module.Value
		}
		m, ok := p.known[planner.ModuleName(module)]
		if !ok || m.Manifest.Function(o.Function.Value) == nil {
			continue
		}
		for _, s := range p.file.Sources {
			if p.inputOf(o, m.Manifest.Function(o.Function.Value), s.Name.Value) == name {
				return s.Name.Value, nil
			}
		}
	}
	if name == "" {
		return "", fmt.Errorf("the pipeline has %d sources; select one with NAME=FILE: %s", len(names), strings.Join(names, ", "))
	}
	return "", fmt.Errorf("the pipeline has no source named %q; %s", name, nearest.Suggest(name, names))
}

func quiet(log *slog.Logger) *slog.Logger {
	if log == nil {
		return slog.New(slog.DiscardHandler)
	}
	return log
}
