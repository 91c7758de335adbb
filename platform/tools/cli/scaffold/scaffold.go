// Package scaffold holds the projects that `weir init` begins with: a folder for
// each template, in it what all languages share and a folder for each language.
// It must not know how a project is built or run.
package scaffold

import (
	"embed"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"
	"unicode"
)

//go:embed all:map all:keyed all:timer all:function all:scalar all:go all:c all:python all:typescript all:rust all:java all:sql all:project
var tree embed.FS

// Templates and languages there are, the first being the default.
var (
	Templates = []string{"keyed", "map", "timer", "function", "scalar"}
	Languages = []string{"go", "c", "python", "typescript", "rust", "java"}
)

// SQL is the language of a project without functions. It has one template and no SDK.
const SQL = "sql"

// SDKFolder is where a project keeps its copy of the SDK.
const SDKFolder = "weir-sdk"

// Project is what templates may ask for.
type Project struct {
	Name   string // of the folder and the module
	SDK    string // SDKFolder
	File   string // of the module: NAME.wasm, or the script itself
	Module string // what Python calls the script
	Unit   string // what runs the tests of a script
	Crate  string // what Rust calls the module
}

// File is one file of a new project.
type File struct {
	Path string
	Data []byte
	Mode fs.FileMode
}

// Files gives the files of a new project, without the SDK.
func Files(kind, lang string, p Project) ([]File, error) {
	p.SDK, p.File = SDKFolder, p.Name+".wasm"
	switch lang {
	case "python":
		p.Module = identifier(p.Name)
		p.File, p.Unit = p.Module+".py", "pytest"
	case "typescript":
		p.File, p.Unit = p.Name+".ts", "npm test"
	case "java":
		p.Unit = "mvn test"
	case "rust":
		p.Crate, p.Unit = identifier(p.Name), "cargo test"
		if slices.Contains(notCrates, p.Crate) {
			p.Crate = "my_" + p.Crate
		}
	}
	var files []File
	dirs := []string{"project", lang}
	if lang != SQL {
		dirs = append(dirs, path.Join(kind, "all"), path.Join(kind, lang))
	}
	for _, dir := range dirs {
		err := fs.WalkDir(tree, dir, func(name string, d fs.DirEntry, err error) error {
			if err != nil || d.IsDir() {
				return err
			}
			f, err := render(dir, name, p)
			files = append(files, f)
			return err
		})
		if errors.Is(err, fs.ErrNotExist) {
			return nil, fmt.Errorf("template %q is not available for language %q", kind, lang)
		}
		if err != nil {
			return nil, err
		}
	}
	return files, nil
}

// notCrates are crates that are there anyway, and words of Rust.
var notCrates = strings.Fields(`alloc core proc_macro std test weir
	abstract as async await become box break const continue crate do dyn else enum extern false final fn for gen if impl in let
	loop macro match mod move mut override priv pub ref return self static struct super trait true try type typeof unsafe
	unsized use virtual where while yield`)

// identifier is a name as programs can have it.
func identifier(name string) string {
	name = strings.ReplaceAll(name, "-", "_")
	if !unicode.IsLetter(rune(name[0])) {
		return "m" + name
	}
	return name
}

// render fills a file in; only names that end in .tmpl are templates, and lose that.
func render(dir, name string, p Project) (File, error) {
	data, err := fs.ReadFile(tree, name)
	if err != nil {
		return File{}, err
	}
	f := File{Path: strings.TrimPrefix(name, dir+"/"), Data: data, Mode: 0o644}
	if text, ok := strings.CutSuffix(f.Path, ".tmpl"); ok {
		f.Path, f.Data = text, []byte(p.placeholders().Replace(string(data)))
	}
	f.Path = strings.Replace(f.Path, "script.", strings.TrimSuffix(p.File, path.Ext(p.File))+".", 1)
	if strings.HasSuffix(f.Path, ".sh") {
		f.Mode = 0o755
	}
	if rest, ok := strings.CutPrefix(f.Path, "dot-"); ok { // tools would apply a hidden file to this repository
		f.Path = "." + rest
	}
	return f, nil
}
