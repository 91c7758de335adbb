package cli

import (
	"context"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/weirstream/weir/platform/plan/frontend"
	"github.com/weirstream/weir/platform/plan/pipelinefile/projectfile"
	projects "github.com/weirstream/weir/platform/plan/project"
	"github.com/weirstream/weir/platform/plan/sqlfile"
)

// projectTests is the directory of a project that contains its tests.
const projectTests = "tests"

// maxTestBytes limits the file of a test.
const maxTestBytes = 16 << 20

// ProjectTestOptions describes the project that tests run against.
type ProjectTestOptions struct {
	Dir      string
	Files    []projects.File
	Topics   []string
	Describe sqlfile.Describer
	Log      io.Writer
}

// ProjectTester runs the tests of one project.
type ProjectTester interface {
	// Run returns the differences from the expected rows, or an empty string.
	Run(ctx context.Context, t *projectfile.Test) (string, error)
	Close() error
}

// projectTestFiles returns the tests of a project, relative to its directory.
func projectTestFiles(dir string) []string {
	if !isProject(dir) {
		return nil
	}
	files, _ := fs.Glob(os.DirFS(dir), projectTests+"/[^.]*.y*ml") // the pattern is valid
	return files
}

// projectCases returns the tests of a project whose names match. The caller closes the tester.
func (a *app) projectCases(cmd *cobra.Command, dir, environment string, only *regexp.Regexp, build, record bool) (cases []runnableCase, tester ProjectTester, _ error) {
	ctx := cmd.Context()
	p, err := a.readManifest(dir, environment)
	if record {
		p, err = a.selectTarget(cmd, []string{dir}, environment)
	}
	if err != nil {
		return nil, nil, err
	}
	if err := a.readFiles(ctx, p, build); err != nil {
		return nil, nil, err
	}
	for _, f := range p.files {
		if err := a.ensureRuntimesOf(ctx, p.path(f.Path), frontend.Parse(nil, []byte(f.Text))); err != nil {
			return nil, nil, err
		}
	}
	schemas, err := a.readSchemas(p.path(schemasFile))
	if err != nil {
		return nil, nil, err
	}
	o := ProjectTestOptions{Dir: dir, Files: p.files, Topics: slices.Sorted(maps.Keys(p.settings.Topics)), Describe: schemas.describe, Log: a.env.Stderr}
	if record {
		tester, err = a.recordSchemas(ctx, o, schemas, p.path(schemasFile))
	} else {
		tester, err = a.env.Local.OpenProject(ctx, o)
	}
	for _, file := range projectTestFiles(dir) {
		if name := strings.TrimSuffix(path.Base(file), path.Ext(file)); only.MatchString(name) {
			cases = append(cases, runnableCase{name: name, run: func() (string, error) { return a.runProjectTest(ctx, tester, p.path(file)) }})
		}
	}
	return cases, tester, err
}

func (a *app) runProjectTest(ctx context.Context, tester ProjectTester, file string) (diff string, _ error) {
	text, err := a.readText(file, maxTestBytes)
	if err != nil {
		return "", err
	}
	t, err := projectfile.ParseTest(text)
	if err == nil {
		diff, err = tester.Run(ctx, t)
	}
	if err != nil {
		return "", fmt.Errorf("%s: %w", file, err)
	}
	if diff != "" {
		diff = file + ": " + diff
	}
	return diff, nil
}
