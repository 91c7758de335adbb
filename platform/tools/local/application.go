package local

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"path/filepath"
	"slices"

	"github.com/weirstream/weir/abi/manifest"
	"github.com/weirstream/weir/platform/base/memory"
	"github.com/weirstream/weir/platform/plan/frontend"
	"github.com/weirstream/weir/platform/plan/pipelinespec"
	"github.com/weirstream/weir/platform/plan/planner"
	projects "github.com/weirstream/weir/platform/plan/project"
	"github.com/weirstream/weir/platform/plan/sql/budget"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/plan/sqlfile"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/platform/store/blob/memblob"
	"github.com/weirstream/weir/platform/store/modules"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
	"github.com/weirstream/weir/wasmhost"
)

// Application contains the planned pipelines of a project, for its tests. They are planned in streaming mode, as on a server.
type Application struct {
	base        *project // has the modules of all pipelines, and no file
	log         *slog.Logger
	topics      []string
	describe    sqlfile.Describer
	definitions map[catalog.Object]projects.Definition
	views       map[string]string // the tables that read the materialized views
	pipelines   []plannedPipeline
}

type plannedPipeline struct {
	*project
	graph *jobgraph.Graph
}

// OpenApplication loads the modules of a project, and plans its pipelines. Its manifest declares the topics.
func OpenApplication(ctx context.Context, dir string, files []projects.File, topics []string, describe sqlfile.Describer, log *slog.Logger) (_ *Application, err error) {
	meter := budget.New(ctx, memory.NewRoot(memory.Budget(memory.DefaultLimit())))
	parsed, err := projects.Parse(meter, files)
	if err != nil {
		return nil, err
	}
	if len(parsed.Problems) > 0 {
		return nil, &ProblemsError{filepath.Join(dir, parsed.Problems[0].File), []pipelinespec.Problem{parsed.Problems[0].Problem}}
	}
	host, err := wasmhost.NewHost(ctx, wasmhost.Options{CacheDir: cacheDir()})
	if err != nil {
		return nil, err
	}
	a := &Application{log: log, topics: topics, describe: describe, definitions: map[catalog.Object]projects.Definition{}, views: map[string]string{}}
	a.base = &project{dir: dir, meter: meter, host: host, modules: modules.New(host, memblob.New(memblob.Options{})), known: map[string]planner.Module{}}
	if err = a.loadModules(ctx, files); err == nil {
		err = a.planAll(parsed)
	}
	if err != nil {
		return nil, errors.Join(err, a.Close())
	}
	return a, nil
}

// Close releases the modules.
func (a *Application) Close() error { return a.base.close() }

func (a *Application) loadModules(ctx context.Context, files []projects.File) error {
	paths, processes := map[string]string{}, map[string]*manifest.Process{}
	for _, f := range files {
		file, script := filepath.Join(a.base.dir, f.Path), frontend.Parse(nil, []byte(f.Text))
		for _, module := range script.ModulePaths() {
			if paths[planner.ModuleName(module)] = module; !filepath.IsAbs(module) {
				paths[planner.ModuleName(module)] = filepath.Join(filepath.Dir(file), module)
			}
		}
		maps.Copy(processes, script.Processes())
		if err := a.base.loadInline(ctx, file, script); err != nil {
			return err
		}
	}
	return a.base.load(ctx, nil, paths, processes)
}

// planAll plans each pipeline after the producers of its input views.
func (a *Application) planAll(parsed *projects.Project) error {
	for _, d := range parsed.Definitions {
		d.Statement = frontend.ParseSQL(nil, d.Statement).Typed(a.base.Module).SQL.Text
		a.definitions[d.Object] = d
	}
	producers, visited := map[catalog.Object]projects.Pipeline{}, map[string]bool{}
	for _, p := range parsed.Pipelines {
		for _, view := range p.Script.MaterializedViews() {
			producers[catalog.ObjectOf(catalog.ObjectTable, view)] = p
		}
	}
	var visit func(projects.Pipeline) error
	visit = func(p projects.Pipeline) error {
		if p.Script == nil || visited[p.Name] {
			return nil
		}
		visited[p.Name] = true
		for _, o := range a.withDefinitions(p.Script).Uses() {
			if err := visit(producers[o]); err != nil {
				return err
			}
		}
		planned, err := a.plan(filepath.Join(a.base.dir, p.File), p.Script)
		if err != nil {
			return err
		}
		views, err := pipelines.ViewsOf(planned.graph)
		for i := range views {
			a.views[views[i].Name] = sqlfile.ViewTable(&views[i].Config, views[i].Key)
		}
		a.pipelines = append(a.pipelines, planned)
		return err
	}
	for _, p := range parsed.Pipelines {
		if err := visit(p); err != nil {
			return err
		}
	}
	return nil
}

func (a *Application) withDefinitions(script *frontend.Script) *frontend.Script {
	if !script.IsSQL() {
		return script
	}
	return script.WithDefinitions(
		func(name string) string { return a.definitions[catalog.ObjectOf(catalog.ObjectTable, name)].Statement },
		func(o syntax.Object) string { return a.definitions[catalog.ObjectOf(o.Kind, o.Name)].Statement })
}

func (a *Application) plan(path string, script *frontend.Script) (out plannedPipeline, err error) {
	typed := script.Typed(a.base.Module)
	complete := a.withDefinitions(typed)
	if script.IsSQL() {
		complete = complete.WithViewTables(func(name string) string { return a.views[name] })
		complete = complete.WithTopicTables(typed, func(name string) bool { return slices.Contains(a.topics, name) })
	}
	inferred, problems := complete.Inferred(a.describe)
	out.project = new(*a.base)
	if len(problems) == 0 {
		out.file, problems, err = inferred.Compile(a.base.meter, nil)
	}
	if err := planningError(path, typed.AttributeProblems(complete, problems), err); err != nil {
		return out, err
	}
	plan, err := out.planOneTask(path)
	if err != nil {
		return out, err
	}
	out.graph = plan.Graph
	return out, nil
}

// planView plans a pipeline that materializes a plain view, so that a test can expect its rows.
func (a *Application) planView(d projects.Definition) (plannedPipeline, error) {
	_, name := d.Object.Split()
	script := fmt.Sprintf("SET 'pipeline.name' = 'test';\nCREATE MATERIALIZED VIEW `%s` AS SELECT * FROM `%s`", plainViewPrefix+name, name)
	p, err := a.plan(d.File, frontend.ParseSQL(nil, script))
	if bad, ok := errors.AsType[*ProblemsError](err); ok {
		return p, fmt.Errorf("cannot compute view %s: %s", name, bad.Problems[0].Message)
	}
	return p, err
}

// plainViewPrefix starts the names of the materialized views of planView.
const plainViewPrefix = "weir_test_"
