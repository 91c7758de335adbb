package weir_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"path"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// decoderName matches functions that decode external bytes. Methods that encoding/json calls for part of a document are
// covered through the function that decodes the document.
var decoderName = regexp.MustCompile(`^(Decode|Parse|Unmarshal|Unpack|Read)[A-Z]|^(Decode|Parse|Unmarshal|Unpack)$`)

// fuzzedThrough lists the decoders that no fuzz target in their package references. Each maps to the target that calls
// it indirectly, or to the reason why it requires none.
var fuzzedThrough = map[string]string{
	"abi/frame.DecodeInto":                                "abi/frame.FuzzDecodeBlock",
	"abi/frame.ReadContainer":                             "abi/frame.FuzzCall",
	"abi/frame.ReadStoredHeader":                          "abi/frame.FuzzStored",
	"platform/engine/runtime/functiontest.Decode":         "only tests have it",
	"platform/connectors/shared/rowbuffer.DecodeChanges":  "it only copies the result of frame.DecodeStored, which has a fuzz target",
	"platform/record/format/parquet.Decode":               "it only passes its input to the library's decompressor",
	"platform/connectors/shared/statefun/wire.ReadRecord": "platform/connectors/shared/statefun/wire.FuzzRecords",
	"platform/service/views.ReadAt":                       "it fills its argument, and decodes nothing",
	"platform/store/state.ParsePaneSub":                   "segments have checksums, and it reads a number of fixed width",
	"platform/store/state.ParseTimerSub":                  "segments have checksums, and it reads three numbers of fixed width",
	"sdk/go/internal/record.Decode":                       "sdk/go/weirtest.FuzzStateRow",
	"sdk/go/internal/record.DecodeValue":                  "sdk/go/weirtest.FuzzStateRow",
	"sdk/go/internal/wire.Parse":                          "sdk/go/weirtest.FuzzCall",
}

// target matches the name of a fuzz target with its package.
var target = regexp.MustCompile(`^(.+)\.(Fuzz\w+)$`)

// External input must never crash a process, so each decoder has a fuzz target in its package. .ci/fuzz.sh discovers
// the targets automatically.
func TestEveryDecoderIsFuzzed(t *testing.T) {
	decoders, targets := map[string]string{}, map[string]map[string]bool{} // by package: the names that its targets use
	eachFile(t, func(file string, f *ast.File) {
		pkg := path.Dir(filepath.ToSlash(file))
		for _, d := range f.Decls {
			fn, ok := d.(*ast.FuncDecl)
			switch {
			case !ok:
			case strings.HasSuffix(file, "_test.go"):
				if !strings.HasPrefix(fn.Name.Name, "Fuzz") {
					continue
				}
				if targets[pkg] == nil {
					targets[pkg] = map[string]bool{}
				}
				targets[pkg][fn.Name.Name] = true
				ast.Inspect(fn, func(n ast.Node) bool {
					if id, ok := n.(*ast.Ident); ok {
						targets[pkg][id.Name] = true
					}
					return true
				})
			case decoderName.MatchString(fn.Name.Name) && fn.Name.Name != "UnmarshalJSON" && fn.Name.Name != "UnmarshalText" && takesBytes(fn):
				decoders[pkg+"."+fn.Name.Name] = pkg
			}
		}
	})
	const few = 20
	if len(decoders) < few {
		t.Fatalf("only %d decoders were seen: the walk is broken", len(decoders))
	}
	for name, pkg := range decoders {
		through, ok := fuzzedThrough[name]
		named := targets[pkg][strings.TrimPrefix(name, pkg+".")]
		switch {
		case named && ok:
			t.Errorf("%s has a fuzz target now: take it off the list fuzzedThrough", name)
		case !named && !ok:
			t.Errorf("%s takes bytes, and no fuzz target in its package calls it: write one", name)
		case ok:
			if m := target.FindStringSubmatch(through); m != nil && !targets[m[1]][m[2]] {
				t.Errorf("%s: there is no fuzz target %s", name, through)
			}
		}
	}
	for name := range fuzzedThrough {
		if decoders[name] == "" {
			t.Errorf("the list fuzzedThrough has %s, which is no decoder any more", name)
		}
	}
}

// takesBytes reports whether a function has a byte slice parameter.
func takesBytes(fn *ast.FuncDecl) bool {
	for _, p := range fn.Type.Params.List {
		if s, ok := p.Type.(*ast.ArrayType); ok && s.Len == nil {
			if id, ok := s.Elt.(*ast.Ident); ok && id.Name == "byte" {
				return true
			}
		}
	}
	return false
}

// eachFile visits the repository's Go files, including the SDK's but not the examples.
func eachFile(t *testing.T, visit func(file string, f *ast.File)) {
	t.Helper()
	err := filepath.WalkDir(".", func(file string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if d.IsDir() {
			switch name := d.Name(); {
			case file == ".":
			case strings.HasPrefix(name, "."), name == "examples", name == "testdata", name == "node_modules", name == "bin", file == filepath.Join("platform", "proof"):
				return filepath.SkipDir
			}
			return nil
		}
		if !strings.HasSuffix(file, ".go") {
			return nil
		}
		f, err := parser.ParseFile(token.NewFileSet(), file, nil, parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		visit(file, f)
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}
