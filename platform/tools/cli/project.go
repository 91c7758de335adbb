package cli

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/plan/frontend"
	"github.com/weirstream/weir/platform/plan/pipelinefile/projectfile"
	projects "github.com/weirstream/weir/platform/plan/project"
	"github.com/weirstream/weir/platform/tools/modulefile"
)

// projectDirectory is a project on disk, for one of its environments.
type projectDirectory struct {
	dir      string
	manifest *projectfile.Manifest
	settings projectfile.Environment
	files    []projects.File // with the values of their variables; see readFiles
}

func isProject(dir string) bool {
	_, err := os.Stat(filepath.Join(dir, projectfile.ManifestName))
	return err == nil
}

func dirOf(args []string) string {
	if len(args) == 1 {
		return args[0]
	}
	return "."
}

func (a *app) environmentFlag(cmd *cobra.Command, to *string) {
	cmd.Flags().StringVar(to, "env", a.env.Getenv("WEIR_ENV"), "environment of the project (or WEIR_ENV)")
}

// readManifest opens a project without its files.
func (a *app) readManifest(dir, environment string) (*projectDirectory, error) {
	file := filepath.Join(dir, projectfile.ManifestName)
	if !isProject(dir) {
		return nil, fail(ExitNotFound, fmt.Errorf("%s not found", file), "specify the directory of a project, or create one with weir init; for a single file, use weir pipeline apply")
	}
	text, err := a.readText(file, maxPipelineBytes)
	if err != nil {
		return nil, err
	}
	p := &projectDirectory{dir: dir}
	if p.manifest, err = projectfile.ParseManifest(text); err == nil {
		p.settings, err = p.manifest.Select(environment)
	}
	if err != nil {
		return nil, fail(ExitRefused, fmt.Errorf("%s: %w", file, err), "")
	}
	return p, nil
}

// selectTarget is like readManifest, and also selects the namespace of the environment.
func (a *app) selectTarget(cmd *cobra.Command, args []string, environment string) (*projectDirectory, error) {
	p, err := a.readManifest(dirOf(args), environment)
	if err != nil {
		return nil, err
	}
	if names := slices.Sorted(maps.Keys(p.manifest.Environments)); environment == "" && len(names) > 0 {
		return nil, usageError(errors.New("the project has environments, but none is selected"), "add --env with one of: %s", strings.Join(names, ", "))
	}
	if declared := p.settings.Namespace; declared != "" && !cmd.Flags().Changed("namespace") {
		a.namespace = declared
	}
	return p, nil
}

// paths returns the files that the manifest lists, with slashes and relative to it.
func (p *projectDirectory) paths() (all []string, _ error) {
	for _, pattern := range p.manifest.Files {
		matches, err := fs.Glob(os.DirFS(p.dir), path.Clean(pattern))
		matches = slices.DeleteFunc(matches, func(match string) bool { // editors leave hidden files next to a script
			return match == projectfile.ManifestName || match != path.Clean(pattern) && strings.HasPrefix(path.Base(match), ".")
		})
		if err != nil || len(matches) == 0 { // the objects of a misspelled path would be dropped
			return nil, fail(ExitNotFound, fmt.Errorf("%s: %q matches no file in the project's directory", p.path(projectfile.ManifestName), pattern), "correct or remove that entry of files")
		}
		all = append(all, matches...)
	}
	slices.Sort(all)
	return slices.Compact(all), nil
}

func (p *projectDirectory) path(file string) string {
	return filepath.Join(p.dir, filepath.FromSlash(file))
}

// readFiles reads the files of a project, and builds the modules whose source has changed if build is set.
func (a *app) readFiles(ctx context.Context, p *projectDirectory, build bool) error {
	paths, err := p.paths()
	if err != nil {
		return err
	}
	var modules []string
	for _, file := range paths {
		written, err := a.readText(p.path(file), maxPipelineBytes)
		if err != nil {
			return err
		}
		text, invalid := p.settings.Substitute(strings.TrimPrefix(string(written), "\ufeff"), projects.IsSQL(file))
		if invalid != nil {
			return &FileError{p.path(file), []*weirv1.Problem{{Line: uint32(invalid.Pos.Line), Column: uint32(invalid.Pos.Column), Message: invalid.Message, Hint: invalid.Hint}}}
		}
		p.files = append(p.files, projects.File{Path: file, Text: text})
		modules = append(modules, modulePaths(p.path(file), frontend.Parse(nil, []byte(text)))...)
	}
	modules = slices.Compact(slices.Sorted(slices.Values(modules)))
	if err := modulefile.CheckNames(".", modules); err != nil {
		return fail(ExitRefused, err, "a module is named after its file, without the directory and the extension")
	}
	if build {
		return a.buildModules(ctx, modules)
	}
	return nil
}

// message returns the project for the API.
func (p *projectDirectory) message() *weirv1.Project {
	out := &weirv1.Project{Name: p.manifest.Name, Secrets: p.manifest.Secrets, ModuleVersions: map[string]string{}}
	for _, f := range p.files {
		out.Files = append(out.Files, &weirv1.ProjectFile{Path: f.Path, Text: f.Text})
	}
	for _, name := range slices.Sorted(maps.Keys(p.settings.Topics)) {
		t := p.settings.Topics[name]
		out.Topics = append(out.Topics, &weirv1.ProjectTopic{Name: name, Partitions: t.Partitions, MaxAgeMs: uint64(t.MaxAge), MaxBytes: uint64(t.MaxBytes)})
	}
	for _, name := range slices.Sorted(maps.Keys(p.settings.Schedules)) {
		s := p.settings.Schedules[name]
		out.Schedules = append(out.Schedules, &weirv1.ProjectSchedule{Name: name, Workflow: s.Workflow, Cron: s.Cron, TimeZone: s.TimeZone, Json: string(s.JSON)})
	}
	return out
}

// text returns the contents of a file. It is empty if the project does not have that file.
func (p *projectDirectory) text(file string) []byte {
	if at := slices.IndexFunc(p.files, func(f projects.File) bool { return f.Path == file }); at >= 0 {
		return []byte(p.files[at].Text)
	}
	return nil
}
