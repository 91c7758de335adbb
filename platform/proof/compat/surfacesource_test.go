package compat

import (
	"encoding/json"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"os"
	"path"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// publicGoPackages are the directories whose packages, except internal ones, users can import.
var publicGoPackages = []string{"sdk/go", "abi", "platform/api"}

// addGoPackages adds exported names with their types, and the routes and Protobuf fields of the generated API.
func (s surface) addGoPackages(t *testing.T, source string) {
	t.Helper()
	for _, dir := range publicGoPackages {
		must(t, fs.WalkDir(os.DirFS(source), dir, func(name string, entry fs.DirEntry, err error) error {
			switch {
			case err != nil:
				return err
			case entry.Name() == "internal" || entry.Name() == "testdata":
				return fs.SkipDir
			case !strings.HasSuffix(name, ".go") || strings.HasSuffix(name, "_test.go"):
				return nil
			}
			file, err := parser.ParseFile(token.NewFileSet(), path.Join(source, name), nil, parser.SkipObjectResolution)
			if err == nil && file.Name.Name != "main" {
				s.addGoFile(path.Dir(name), file, strings.HasPrefix(name, "platform/api/"))
			}
			return err
		}))
	}
}

// addGoFile omits the methods of generated code, which follow from its fields and routes.
func (s surface) addGoFile(pkg string, file *ast.File, generated bool) {
	ast.Inspect(file, func(node ast.Node) bool {
		switch n := node.(type) {
		case *ast.FuncDecl:
			receiver := ""
			if n.Recv != nil {
				receiver, _, _ = strings.Cut(strings.TrimPrefix(types.ExprString(n.Recv.List[0].Type), "*"), "[")
			}
			if n.Name.IsExported() && (receiver == "" || token.IsExported(receiver) && !generated) {
				s.add("go", pkg, strings.TrimPrefix(receiver+"."+n.Name.Name, ".")+typeText(n.Type))
			}
		case *ast.TypeSpec:
			if n.Name.IsExported() {
				s.addGoType(pkg, n, generated)
			}
		case *ast.ValueSpec:
			for i, name := range n.Names {
				if !name.IsExported() {
					continue
				}
				if s.add("go", pkg, name.Name); generated && i < len(n.Values) {
					s.addAPIConstant(name.Name, n.Values[i])
				}
			}
		default:
			return true
		}
		return false
	})
}

func (s surface) addAPIConstant(name string, value ast.Expr) {
	literal, ok := value.(*ast.BasicLit)
	switch {
	case ok && strings.HasSuffix(name, "Procedure"):
		s.add("route", strings.Trim(literal.Value, `"`))
	case ok && literal.Kind == token.INT:
		s.add("proto", name, literal.Value)
	}
}

func (s surface) addGoType(pkg string, spec *ast.TypeSpec, generated bool) {
	s.add("go", pkg, spec.Name.Name)
	var members []*ast.Field
	switch t := spec.Type.(type) {
	case *ast.StructType:
		members = t.Fields.List
	case *ast.InterfaceType:
		if !generated {
			members = t.Methods.List
		}
	}
	for _, member := range members {
		for _, name := range member.Names {
			switch {
			case !name.IsExported():
			case generated && member.Tag != nil:
				tag := reflect.StructTag(strings.Trim(member.Tag.Value, "`"))
				s.add("proto", spec.Name.Name+"."+name.Name, typeText(member.Type), tag.Get("protobuf")+tag.Get("protobuf_oneof"))
			default:
				s.add("go", pkg, spec.Name.Name+"."+name.Name, typeText(member.Type))
			}
		}
	}
}

// typeText formats a type. A function's type is written without the names of its parameters and results.
func typeText(t ast.Expr) string {
	function, ok := t.(*ast.FuncType)
	if !ok {
		return types.ExprString(t)
	}
	list := func(fields *ast.FieldList) string {
		var names []string
		for i := 0; fields != nil && i < len(fields.List); i++ {
			names = append(names, slices.Repeat([]string{typeText(fields.List[i].Type)}, max(1, len(fields.List[i].Names)))...)
		}
		return "(" + strings.Join(names, ", ") + ")"
	}
	return strings.TrimSuffix(list(function.Params)+" "+list(function.Results), " ()")
}

// sourceNames finds names by patterns. If a rule has an owner pattern, it applies to indented lines, which belong to the
// latest unindented line that starts a declaration, and only if that line matches the owner pattern.
var sourceNames = []struct {
	kind        string
	files       []string
	owner, name string
}{
	{"metric", []string{"platform/base/metrics/*.go"}, "", `"(weir_[a-z_]+)"`},
	{"json", []string{"platform/tools/cli/*.go", "platform/protocol/rpc/*.go"}, "", "`json:\"(\\w+)"},
	{"pipeline-file", []string{"platform/plan/pipelinefile/*.go"}, "", `"(\w+)":\s+func\(\w+ \*yaml\.Node`},
	{"python", []string{"sdk/python/src/weir/__init__.py", "sdk/python/src/weir/testing.py"}, "", `(?:^__all__ = \[|^   |,) ?"([A-Za-z]\w*)"`},
	{"python", []string{"sdk/python/src/weir/client.py"}, "", `^(?:class|def) ([A-Za-z]\w*)`},
	{"python", []string{"sdk/python/src/weir/*.py"}, `^class ([A-Z]\w*)`, `^    (?:async )?def ([a-z]\w*)`},
	{"typescript", typeScriptDeclarations, "", `^export (?:declare |abstract )*(?:function|const|class|interface|type|enum) (\w+)`},
	{"typescript", typeScriptDeclarations, `^export (?:declare |abstract )*(?:class|interface|const) (\w+)`, `^  (?:readonly |static |get )*(\w+)[?(<:]`},
	{"rust", []string{"sdk/rust/src/*.rs", "sdk/rust/src/testing/*.rs", "sdk/rust/macros/src/lib.rs"}, "", `^pub (?:fn|struct|enum|trait|type|const) ([A-Za-z]\w*)`},
	{"rust", []string{"sdk/rust/src/*.rs", "sdk/rust/src/testing/*.rs"}, `^impl(?:<.*?>)? (\w+)(?:<.*>)?(?: \{|$)`, `^    pub (?:const |async )*fn ([a-z]\w*)`},
	{"java", javaSources, "", `^public (?:\w+ )*(?:class|@?interface|record|enum) (\w+)`},
	{"java", javaSources, `^public (?:\w+ )*(?:class|record|enum) (\w+)`, `^ +public [^=(]*?(\w+)\(`},
	{"java", javaSources, `^public (?:\w+ )*@?interface (\w+)`, `^(?:  |    )\w[^=(]* (\w+)\(`},
	{"c", []string{"sdk/c/weir.h"}, "", `^(?:#define |\} |\w[\w *]*[ *])((?:weir|WEIR)_[A-Za-z]\w*)[ (;]`},
}

var (
	typeScriptDeclarations = []string{"sdk/typescript/src/*.d.ts", "sdk/typescript/src/types/*.d.ts"}
	javaSources            = []string{"sdk/java/src/main/java/weir/*.java", "sdk/java/src/main/java/weir/testing/*.java"}
	declarationStart       = regexp.MustCompile(`^[a-z]`)
)

// addSourceNames adds metrics, JSON fields of the CLI and the HTTP API, fields of pipeline files, and names in the SDKs.
func (s surface) addSourceNames(t *testing.T, source string) {
	t.Helper()
	for _, rule := range sourceNames {
		ownerPattern, namePattern := regexp.MustCompile(rule.owner), regexp.MustCompile(rule.name)
		for _, text := range readFiles(t, source, rule.files...) {
			owner := ""
			for line := range strings.SplitSeq(text, "\n") {
				if m := ownerPattern.FindStringSubmatch(line); len(m) > 1 {
					owner = m[1] + "."
				} else if declarationStart.MatchString(line) && line != "where" {
					owner = ""
				}
				for _, m := range namePattern.FindAllStringSubmatch(line, -1) {
					if rule.owner == "" || owner != "" {
						s.add(rule.kind, owner+m[1])
					}
				}
			}
		}
	}
}

// addOpenAPI adds the operations, parameters, status codes and JSON fields of the plain HTTP API.
func (s surface) addOpenAPI(t *testing.T, source string) {
	t.Helper()
	var walk func(at string, value any)
	walk = func(at string, value any) {
		switch v := value.(type) {
		case []any:
			for _, element := range v {
				walk(at, element)
			}
		case map[string]any:
			if name, ok := v["name"].(string); ok && v["in"] != nil {
				s.add("openapi", at, name)
			}
			for key, child := range v {
				if _, err := strconv.Atoi(key); err == nil || strings.HasSuffix(at, " properties") {
					s.add("openapi", at, key)
				}
				walk(strings.TrimSpace(at+" "+key), child)
			}
		}
	}
	for _, text := range readFiles(t, source, "platform/protocol/rpc/openapi.json") {
		var document any
		must(t, json.Unmarshal([]byte(text), &document))
		walk("", document)
	}
}

var chartValue = regexp.MustCompile(`(?m)^((?:  )*)(\w+):`)

// addChartValues adds the paths of the Helm chart's values.
func (s surface) addChartValues(t *testing.T, source string) {
	t.Helper()
	for _, text := range readFiles(t, source, "platform/packaging/kubernetes/weir/values.yaml") {
		var keys []string
		for _, m := range chartValue.FindAllStringSubmatch(text, -1) {
			keys = append(keys[:min(len(keys), len(m[1])/2)], m[2])
			s.add("chart", strings.Join(keys, "."))
		}
	}
}
