package cli

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"connectrpc.com/connect"
	"github.com/spf13/cobra"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/manifest"
	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/plan/pipelinespec"
	"github.com/weirstream/weir/platform/plan/planner"
	"github.com/weirstream/weir/platform/store/modules/bundle"
	"github.com/weirstream/weir/platform/store/modules/onnx"
	"github.com/weirstream/weir/platform/tools/modulefile"
)

// maxModuleBytes bounds a module; the server holds the same.
const maxModuleBytes = bundle.MaxModuleBytes

func (a *app) moduleCommand() *cobra.Command {
	return group("module", "Manage WebAssembly modules",
		`A module is a WebAssembly file that contains functions for use in pipelines. Every
version is stored under its digest, such as clicks@sha256:HEX.`,
		a.modulePush(), a.moduleList(), a.moduleInfo(), a.moduleDelete(), a.moduleCode())
}

func (a *app) modulePush() *cobra.Command {
	var (
		name    string
		assets  []string
		process manifest.Process
		o       outputFormat
	)
	cmd := &cobra.Command{
		Use:   "push FILE",
		Short: "Upload a module",
		Long: `Upload a module. The server validates and compiles the module and reads its manifest
before storing it. The default name is the file name without its extension. Pushing
identical content again has no effect. Pushing does not change running pipelines; use
weir pipeline apply to deploy the new version.

A script (.py, .ts or .js) is uploaded with its imports, its interpreter and the files
in the assets directory next to it. An ONNX model (.onnx) is a module for CREATE MODEL.

--asset attaches a file, or every file in a directory, to the module: for example, a
script or a model. Assets are versioned with the module and are passed to its
functions when they are opened. The limit is 64 files and 32 MiB in total.`,
		Example: `  weir module push alert.wasm
  weir module push clicks.py
  weir module push clicks.ts
  weir module push build/out.wasm --name alert
  weir module push interpreter.wasm --name script --asset main.js
  weir module push score.wasm --asset model.bin=build/model-7.bin
  weir module push site.wasm --asset assets/
  cat alert.wasm | weir module push - --name alert`,
		Args: names("FILE"),
		RunE: a.call(func(cmd *cobra.Command, c *clients, args []string) error {
			if name == "" {
				if args[0] == "-" {
					return usageError(errors.New("a name is required when the module is read from standard input"), "add --name NAME")
				}
				name = planner.ModuleName(filepath.Base(args[0]))
			}
			req := &weirv1.PushModuleRequest{Namespace: a.namespace, Name: name}
			var err error
			var beside []frame.Asset
			switch {
			case process != manifest.Process{}:
				req.Wasm, beside, err = readModule(cmd.Context(), args[0], &process)
			case pipelinespec.IsScript(args[0]):
				req.Wasm, beside, err = modulefile.Read(args[0])
			default:
				req.Wasm, err = a.readFile(args[0], maxModuleBytes)
			}
			req.Assets = assetMessages(beside)
			if err != nil && !errors.Is(err, modulefile.ErrNoInterpreter) { // which the server may have
				return fmt.Errorf("read module: %w", err)
			}
			for _, path := range assets {
				some, err := a.readAsset(path)
				if err != nil {
					return err
				}
				req.Assets = append(req.Assets, some...)
			}
			r, err := a.pushModule(cmd.Context(), c, args[0], req)
			if err != nil {
				return fmt.Errorf("cannot push module %q: %w", name, err)
			}
			for _, w := range r.Msg.GetWarnings() {
				fmt.Fprintf(a.env.Stderr, "%s %s\n", paint(a.colours(a.env.ErrTerminal)).yellow("warning:"), w)
			}
			if o == formatJSON {
				return printJSON(a.env.Stdout, r.Msg)
			}
			what := "pushed"
			if r.Msg.GetUnchanged() {
				what = "unchanged"
			}
			contents := "functions: " + strings.Join(r.Msg.GetFunctions(), ", ")
			if len(r.Msg.GetFunctions()) == 0 {
				contents = "an ONNX model"
			}
			a.confirm("%s %s@%s, %s", what, name, shortDigest(r.Msg.GetModule().GetDigest()), contents)
			return nil
		}),
	}
	cmd.Flags().StringVar(&name, "name", "", "module name (default: the file name without its extension)")
	cmd.Flags().StringVar(&process.URL, "process-url", "", "URL of your own process that serves the script, instead of the sandbox")
	cmd.Flags().StringVar(&process.Token, "process-token", "", "token for --process-url, as ${secret:NAME}")
	cmd.MarkFlagsRequiredTogether("process-url", "process-token")
	cmd.Flags().StringArrayVar(&assets, "asset", nil, "attach an asset, as [NAME=]FILE or DIRECTORY; can be repeated")
	outputFlag(cmd, &o, formatTable, formatJSON)
	return cmd
}

// readAsset reads [NAME=]FILE, or all files of a folder.
func (a *app) readAsset(path string) ([]*weirv1.Asset, error) {
	name, file, named := strings.Cut(path, "=")
	if !named {
		name, file = filepath.Base(path), path
	}
	if info, err := os.Stat(file); err == nil && info.IsDir() {
		if named {
			return nil, usageError(fmt.Errorf("--asset %s: a directory cannot be given a name", path), "use --asset %s", file)
		}
		assets, err := bundle.Folder(file)
		return assetMessages(assets), err
	}
	data, err := a.readFile(file, bundle.MaxAssetsBytes)
	if err != nil {
		return nil, fmt.Errorf("read asset: %w", err)
	}
	return assetMessages([]frame.Asset{{Name: name, Data: data}}), nil
}

func assetMessages(assets []frame.Asset) []*weirv1.Asset {
	var out []*weirv1.Asset
	for _, a := range assets {
		out = append(out, &weirv1.Asset{Name: a.Name, Data: a.Data})
	}
	return out
}

// readFile reads a file whole, or standard input for -, up to a limit.
func (a *app) readFile(path string, limit int64) ([]byte, error) {
	in := a.env.Stdin
	if path != "-" {
		f, err := openFile(path)
		if err != nil {
			return nil, err
		}
		defer f.Close()
		in = f
	}
	data, err := io.ReadAll(io.LimitReader(in, limit+1))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	if int64(len(data)) > limit {
		return nil, fail(ExitRefused, fmt.Errorf("%s is larger than %s", path, size(uint64(limit))), "reduce the file size; for a module, strip the debug information")
	}
	return data, nil
}

func (a *app) moduleList() *cobra.Command {
	var o outputFormat
	cmd := &cobra.Command{
		Use: "list", Aliases: []string{"ls"}, Short: "List modules",
		Long:    "List the modules in the namespace, with the digest of each module's latest version.",
		Example: "  weir module list\n  weir module list -o json",
		Args:    names(),
		RunE: a.call(func(cmd *cobra.Command, c *clients, _ []string) error {
			r, err := c.modules.ListModules(cmd.Context(), connect.NewRequest(&weirv1.ListModulesRequest{Namespace: a.namespace}))
			if err != nil {
				return fmt.Errorf("list modules: %w", err)
			}
			if o == formatJSON {
				return printJSONList(a.env.Stdout, r.Msg.GetModules())
			}
			if len(r.Msg.GetModules()) == 0 {
				a.confirm("no modules in namespace %s; upload one with: weir module push FILE.wasm", a.namespace)
				return nil
			}
			t := newTable("NAME", "DIGEST", ">SIZE", ">VERSIONS", "PUSHED")
			for _, m := range r.Msg.GetModules() {
				t.row(m.GetName(), shortDigest(m.GetDigest()), size(m.GetSizeBytes()), fmt.Sprint(len(m.GetVersions())), moment(m.GetPushed()))
			}
			return t.print(a.env.Stdout, a.out())
		}),
	}
	outputFlag(cmd, &o, formatTable, formatJSON)
	return cmd
}

func (a *app) moduleInfo() *cobra.Command {
	var o outputFormat
	cmd := &cobra.Command{
		Use: "info NAME", Short: "Show a module's functions, state, schemas and capabilities",
		Long: `Show the manifest of a module: its functions with their inputs, outputs, state and
timers, its assets and the capabilities that it requires. To show an older version,
use NAME@sha256:HEX. With -o json, the manifest is in the "manifest" field.`,
		Example:           "  weir module info alert\n  weir module info alert -o json | jq .manifest.functions",
		Args:              names("NAME"),
		ValidArgsFunction: a.completeName(moduleNames),
		RunE: a.call(func(cmd *cobra.Command, c *clients, args []string) error {
			r, err := c.modules.GetModule(cmd.Context(), connect.NewRequest(&weirv1.GetModuleRequest{Namespace: a.namespace, Name: args[0]}))
			if err != nil {
				return fmt.Errorf("cannot get module %q: %w", args[0], err)
			}
			if o == formatJSON {
				return a.moduleJSON(r.Msg)
			}
			return a.moduleText(r.Msg)
		}),
	}
	outputFlag(cmd, &o, formatTable, formatJSON)
	return cmd
}

// moduleJSON puts the manifest in as JSON, not as text within JSON.
func (a *app) moduleJSON(m *weirv1.GetModuleResponse) error {
	manifest := json.RawMessage(m.GetManifestJson())
	if !json.Valid(manifest) {
		manifest = json.RawMessage("null")
	}
	b := append([]byte(`{"module":`), appendMessage(nil, m.GetModule().ProtoReflect())...)
	b = append(append(b, `,"used_by":[`...), jsonTexts(m.GetUsedBy())...)
	b = append(b, `],"assets":[`...)
	for i, asset := range m.GetAssets() {
		if i > 0 {
			b = append(b, ',')
		}
		b = appendMessage(b, asset.ProtoReflect())
	}
	b = append(append(b, `],"manifest":`...), manifest...)
	return indent(a.env.Stdout, append(b, '}'))
}

func jsonTexts(list []string) []byte {
	var b []byte
	for i, s := range list {
		if i > 0 {
			b = append(b, ',')
		}
		b = appendText(b, s)
	}
	return b
}

// shown is the part of a manifest that people look at.
type shown struct {
	SDK       string            `json:"sdk"`
	Requires  []string          `json:"requires"`
	Model     *manifest.Model   `json:"model"`
	Process   *manifest.Process `json:"process"`
	Functions []struct {
		Name   string `json:"name"`
		Doc    string `json:"doc"`
		Inputs []struct {
			Name    string   `json:"name"`
			Columns string   `json:"columns"`
			Key     []string `json:"key"`
		} `json:"inputs"`
		Outputs []struct {
			Name    string `json:"name"`
			Columns string `json:"columns"`
		} `json:"outputs"`
		State []struct {
			Name  string `json:"name"`
			Kind  string `json:"kind"`
			Form  string `json:"form"`
			Codec string `json:"codec"`
			Value string `json:"value"`
			TTLMs int64  `json:"ttl_ms"`
		} `json:"state"`
		Timers []struct {
			Name string `json:"name"`
			Kind string `json:"kind"`
		} `json:"timers"`
		Requires []string `json:"requires"`
	} `json:"functions"`
}

func (a *app) moduleText(m *weirv1.GetModuleResponse) error {
	p, w := a.out(), a.env.Stdout
	var s shown
	if err := json.Unmarshal([]byte(m.GetManifestJson()), &s); err != nil {
		return fail(ExitFailure, fmt.Errorf("cannot read the manifest of module %q: %w", m.GetModule().GetName(), err), "the client and server versions may be incompatible; compare them with: weir version")
	}
	mod := m.GetModule()
	if err := pairs(w, p,
		"name", mod.GetName(),
		"digest", mod.GetDigest(),
		"size", size(mod.GetSizeBytes()),
		"pushed", moment(mod.GetPushed()),
		"sdk", s.SDK,
		"requires", strings.Join(s.Requires, ", "),
		"assets", assetList(m.GetAssets()),
		"used by", strings.Join(m.GetUsedBy(), ", "),
	); err != nil {
		return err
	}
	if s.Process != nil {
		fmt.Fprintf(w, "\nthe functions run in the process at %s\n", s.Process.URL)
	}
	if s.Model != nil {
		fmt.Fprintf(w, "\nmodel %s\n", onnx.Declaration(s.Model))
		for _, t := range s.Model.Inputs {
			fmt.Fprintf(w, "  input   %s: %s\n", t.Name, many(uint64(t.Size), "value"))
		}
		for _, t := range s.Model.Outputs {
			fmt.Fprintf(w, "  output  %s: %s\n", t.Name, many(uint64(t.Size), "value"))
		}
	}
	for _, f := range s.Functions {
		fmt.Fprintf(w, "\nfunction %s\n", p.bold(f.Name))
		if f.Doc != "" {
			fmt.Fprintf(w, "  %s\n", f.Doc)
		}
		for _, in := range f.Inputs {
			key := ""
			if len(in.Key) > 0 {
				key = "  by " + strings.Join(in.Key, ", ")
			}
			fmt.Fprintf(w, "  input   %s(%s)%s\n", in.Name, in.Columns, key)
		}
		for _, out := range f.Outputs {
			fmt.Fprintf(w, "  output  %s(%s)\n", out.Name, out.Columns)
		}
		for _, st := range f.State {
			fmt.Fprintf(w, "  state   %s: %s, %s, %s %s%s\n", st.Name, st.Kind, st.Form, st.Codec, st.Value, ttl(st.TTLMs))
		}
		for _, tm := range f.Timers {
			fmt.Fprintf(w, "  timer   %s: %s time\n", tm.Name, tm.Kind)
		}
		if len(f.Requires) > 0 {
			fmt.Fprintf(w, "  requires %s\n", strings.Join(f.Requires, ", "))
		}
	}
	return nil
}

func assetList(assets []*weirv1.AssetInfo) string {
	var list []string
	for _, a := range assets {
		list = append(list, fmt.Sprintf("%s (%s)", a.GetName(), size(a.GetSizeBytes())))
	}
	return strings.Join(list, ", ")
}

func (a *app) moduleDelete() *cobra.Command {
	return &cobra.Command{
		Use: "delete NAME", Aliases: []string{"rm"}, Short: "Delete a module",
		Long:              "Delete a module and all of its versions. You cannot delete a module that is in use by\na pipeline.",
		Example:           "  weir module delete alert",
		Args:              names("NAME"),
		ValidArgsFunction: a.completeName(moduleNames),
		RunE: a.call(func(cmd *cobra.Command, c *clients, args []string) error {
			if _, err := c.modules.DeleteModule(cmd.Context(), connect.NewRequest(&weirv1.DeleteModuleRequest{Namespace: a.namespace, Name: args[0]})); err != nil {
				return fmt.Errorf("cannot delete module %q: %w", args[0], err)
			}
			a.confirm("deleted module %s", args[0])
			return nil
		}),
	}
}

func (a *app) moduleCode() *cobra.Command {
	return &cobra.Command{
		Use: "transpile FILE", Aliases: []string{"code"}, Short: "Compile a TypeScript file to JavaScript",
		Long: `Compile a TypeScript file and the local files that it imports into one JavaScript file
for Node.js, and print it. Package imports are left as they are. Projects use this
command to derive columns from interfaces in their unit tests.`,
		Example: "  weir module transpile clicks.test.ts",
		Args:    names("FILE"),
		RunE: func(_ *cobra.Command, args []string) error {
			code, err := modulefile.Code(args[0])
			if err == nil {
				_, err = a.env.Stdout.Write(code)
			}
			return err
		},
	}
}
