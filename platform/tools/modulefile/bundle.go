//go:build !light

package modulefile

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/evanw/esbuild/pkg/api"

	"github.com/weirstream/weir/abi/frame"
)

// bundled bundles a script and all its imports, including npm packages, into one file. Types are stripped but not
// checked, which is left to the editor and tsc.
func bundled(script string) ([]frame.Asset, error) {
	return assetsOf(filepath.Base(script), func(o api.BuildOptions) ([]api.OutputFile, error) { return build(script, o) })
}

var errImport = errors.New("an inline function cannot import modules; move the function to a separate script file")

// bundledSource bundles a script that has no file, and rejects its imports.
func bundledSource(name, source string) ([]frame.Asset, error) {
	// For a call such as import(`./${x}.txt`), esbuild bundles all matching files without asking a plugin to resolve them.
	// The source has such a call if disabling require and import() changes its translation.
	disabled := api.TransformOptions{Define: map[string]string{"require": "$disabled"}, Supported: map[string]bool{"dynamic-import": false}}
	if !bytes.Equal(api.Transform(source, api.TransformOptions{}).Code, api.Transform(source, disabled).Code) {
		return nil, errImport
	}
	return assetsOf(name, func(o api.BuildOptions) ([]api.OutputFile, error) {
		o.Stdin = &api.StdinOptions{Contents: source, Sourcefile: name}
		return run(o, api.Plugin{Name: "no imports", Setup: func(b api.PluginBuild) {
			b.OnResolve(api.OnResolveOptions{Filter: ".*"}, func(args api.OnResolveArgs) (api.OnResolveResult, error) {
				if args.Path == "weir" {
					return api.OnResolveResult{Path: args.Path, External: true}, nil
				}
				return api.OnResolveResult{}, errImport
			})
			b.OnLoad(api.OnLoadOptions{Filter: ".*"}, func(api.OnLoadArgs) (api.OnLoadResult, error) { return api.OnLoadResult{}, errImport })
		}})
	})
}

func assetsOf(name string, build func(api.BuildOptions) ([]api.OutputFile, error)) ([]frame.Asset, error) {
	options := api.BuildOptions{
		Sourcemap: api.SourceMapExternal, SourcesContent: api.SourcesContentExclude,
		Define: map[string]string{"process.env.NODE_ENV": `"production"`},
	}
	files, err := build(options)
	if err != nil {
		return nil, err
	}
	code := slices.IndexFunc(files, func(f api.OutputFile) bool { return filepath.Ext(f.Path) != ".map" })
	if options.Inject = webAPIsOf(files[code].Contents); options.Inject != nil {
		if files, err = build(options); err != nil {
			return nil, err
		}
	}
	assets := []frame.Asset{{Name: javaScriptMain, Data: []byte(name)}}
	for _, f := range files {
		if filepath.Ext(f.Path) != ".map" {
			assets = append(assets, frame.Asset{Name: javaScriptCode, Data: f.Contents})
			continue
		}
		sources, lines, err := linesOf(f.Contents)
		if err != nil {
			return nil, err
		}
		assets = append(assets, frame.Asset{Name: javaScriptSources, Data: sources}, frame.Asset{Name: javaScriptLines, Data: lines})
	}
	return assets, nil
}

// Code bundles a script and its imported files as JavaScript for Node.js, which resolves packages
// itself. The last line is the source map.
func Code(script string) ([]byte, error) {
	files, err := build(script, api.BuildOptions{Platform: api.PlatformNode, Packages: api.PackagesExternal, Sourcemap: api.SourceMapInline})
	if err != nil {
		return nil, err
	}
	return files[0].Contents, nil
}

// build bundles a script with its imports.
func build(script string, o api.BuildOptions) ([]api.OutputFile, error) {
	if _, err := os.Stat(script); err != nil {
		return nil, err
	}
	dir, err := filepath.Abs(filepath.Dir(script))
	if err != nil {
		return nil, err
	}
	o.AbsWorkingDir, o.EntryPoints = dir, []string{"./" + filepath.Base(script)} // makes source names relative to dir
	return run(o, api.Plugin{Name: "types", Setup: func(b api.PluginBuild) { b.OnLoad(api.OnLoadOptions{Filter: `\.ts$`}, withColumns) }})
}

func run(o api.BuildOptions, loader api.Plugin) ([]api.OutputFile, error) {
	o.Bundle, o.Format, o.Target, o.Charset, o.External = true, api.FormatESModule, api.ES2022, api.CharsetUTF8, []string{"weir"}
	o.Outfile, o.Plugins = "code.js", []api.Plugin{webPlugin, loader}
	r := api.Build(o)
	var problems []error
	for _, m := range r.Errors {
		if at := m.Location; at != nil {
			problems = append(problems, fmt.Errorf("%s:%d:%d: %s%s", at.File, at.Line, at.Column+1, m.Text, wayOut(m)))
		} else {
			problems = append(problems, errors.New(m.Text))
		}
	}
	return r.OutputFiles, errors.Join(problems...)
}

// withColumns loads a project file and inserts the columns that its types declare.
func withColumns(args api.OnLoadArgs) (api.OnLoadResult, error) {
	text, err := os.ReadFile(args.Path)
	if err != nil || strings.Contains(filepath.ToSlash(args.Path), "/node_modules/") {
		return api.OnLoadResult{}, err
	}
	out, wrong := typed(string(text))
	if wrong != nil {
		at := &api.Location{File: filepath.Base(args.Path), Line: wrong.line}
		return api.OnLoadResult{Errors: []api.Message{{Text: wrong.text, Location: at}}}, nil
	}
	return api.OnLoadResult{Contents: &out, Loader: api.LoaderTS, ResolveDir: filepath.Dir(args.Path)}, nil
}

// wayOut returns a hint for an unresolved import.
func wayOut(m api.Message) string {
	_, name, missing := strings.Cut(m.Text, `Could not resolve "`)
	name = strings.TrimSuffix(name, `"`)
	inNode := strings.HasPrefix(name, "node:") || slices.ContainsFunc(m.Notes, func(n api.Note) bool { return strings.Contains(n.Text, "built into node") })
	switch {
	case !missing || strings.HasPrefix(name, "."):
		return ""
	case inNode:
		return ": Node.js built-in modules other than node:crypto are not available to functions"
	default:
		return ": run npm install " + name + " to install it"
	}
}
