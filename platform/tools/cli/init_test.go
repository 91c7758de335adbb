package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/tools/cli/scaffold"
)

// That each project also builds and passes its tests is held by platform/cmd/weir.
func TestEveryTemplateIsFilledIn(t *testing.T) {
	for _, lang := range scaffold.Languages {
		for _, kind := range scaffold.Templates {
			dir := filepath.Join(t.TempDir(), "My Project")
			if _, errs, exit := run(t, "", "", Local{}, "init", "--lang", lang, "--template", kind, dir); exit != 0 || !strings.Contains(errs, "created my-project") {
				t.Fatal(errs)
			}
			source := "build.sh"
			switch lang {
			case "python":
				source = "my_project.py"
			case "typescript":
				source = "node_modules/weir/src/index.d.ts"
			}
			pipeline := "pipeline.yaml"
			if kind == "scalar" {
				pipeline = "pipeline.sql"
			}
			for _, name := range []string{"README.md", pipeline, ".gitignore", source, "weir-sdk/LICENSE", "testdata/first/input.jsonl", "testdata/first/expected.jsonl"} {
				if text, err := os.ReadFile(filepath.Join(dir, name)); err != nil || strings.Contains(string(text), "{{") {
					t.Errorf("%s %s: %s: %v, or it is not filled in", lang, kind, name, err)
				}
			}
		}
	}
}

func TestAFolderMayBeNamedAsNoCrateCan(t *testing.T) {
	for folder, crate := range map[string]string{"weir": "my_weir", "match": "my_match", "2-shops": "m2_shops", "shop": "shop"} {
		files, err := scaffold.Files("keyed", "rust", scaffold.Project{Name: folder})
		if err != nil {
			t.Fatal(err)
		}
		for _, f := range files {
			if f.Path == "Cargo.toml" && !strings.Contains(string(f.Data), `name = "`+crate+`"`) {
				t.Errorf("%s: want the crate %s in\n%s", folder, crate, f.Data)
			}
		}
	}
}

func TestInitRefusesWhatIsNotEmptyOrNotKnown(t *testing.T) {
	dir := t.TempDir()
	write(t, dir, "mine.txt", "")
	for want, args := range map[string][]string{
		"is not empty":                 {dir},
		`unknown language "cobol"`:     {"--lang", "cobol", dir + "/x"},
		`unknown template "windows"`:   {"--template", "windows", dir + "/x"},
		"cannot derive a project name": {dir + "/---"},
		"missing argument DIR":         {},
	} {
		if _, errs, exit := run(t, "", "", Local{}, append([]string{"init"}, args...)...); exit == 0 || !strings.Contains(errs, want) {
			t.Errorf("%v: exit %d: %s", args, exit, errs)
		}
	}
}
