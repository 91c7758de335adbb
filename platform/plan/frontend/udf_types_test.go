package frontend

import (
	"strings"
	"testing"

	"github.com/weirstream/weir/abi/manifest"
	"github.com/weirstream/weir/platform/plan/planner"
)

const known = `{"abi":{"major":1,"minor":0},"requires":["nested"],"functions":[
 {"name":"fee","inputs":[{"name":"in","columns":"amount:decimal(38,9),land:utf8?"}],"outputs":[{"name":"out","columns":"value:float64"}]},
 {"name":"median","inputs":[{"name":"in","columns":"a:list<float64>"}],"outputs":[{"name":"out","columns":"value:float64"}]},
 {"name":"mean","inputs":[{"name":"in","columns":"a:list<struct<x:float64,weight:int32>>"}],"outputs":[{"name":"out","columns":"value:float64"}]},
 {"name":"people","inputs":[{"name":"in","columns":"user:utf8","key":["user"]}],"outputs":[{"name":"out","columns":"user:utf8,at:timestamp"}]}]}`

func TestOmittedFunctionTypesAreAddedToTheScript(t *testing.T) {
	m, err := manifest.Parse([]byte(known))
	if err != nil {
		t.Fatal(err)
	}
	modules := func(name string) (planner.Module, bool) {
		return planner.Module{Name: name, Manifest: m}, name == "fees"
	}
	for text, want := range map[string]string{
		"CREATE FUNCTION fee LANGUAGE WASM AS 'fees.wasm#fee'":                   "CREATE FUNCTION fee(`amount` DECIMAL(38, 9), `land` STRING) RETURNS DOUBLE LANGUAGE WASM AS 'fees.wasm#fee'",
		"CREATE FUNCTION f AS 'build/fees.wasm#people' LANGUAGE WASM;\nSELECT 1": "CREATE FUNCTION f RETURNS TABLE (`user` STRING, `at` TIMESTAMP_LTZ(6)) AS 'build/fees.wasm#people' LANGUAGE WASM;\nSELECT 1",
		"CREATE AGGREGATE FUNCTION m LANGUAGE WASM AS 'fees#median'":             "CREATE AGGREGATE FUNCTION m(`x` DOUBLE) RETURNS DOUBLE LANGUAGE WASM AS 'fees#median'",
		"CREATE AGGREGATE FUNCTION m LANGUAGE WASM AS 'fees#mean'":               "CREATE AGGREGATE FUNCTION m(`x` DOUBLE, `weight` INT) RETURNS DOUBLE LANGUAGE WASM AS 'fees#mean'",
		"CREATE FUNCTION f LANGUAGE WASM AS 'other.wasm#fee'":                    "",
		"CREATE FUNCTION f LANGUAGE WASM AS 'fees.wasm#other'":                   "",
		"CREATE FUNCTION f(a INT) RETURNS INT LANGUAGE WASM AS 'fees.wasm#fee'":  "",
		"pipeline: FUNCTION": "",
	} {
		if want == "" {
			want = text
		}
		for _, mark := range []string{"", byteOrderMark} {
			if got := string(Parse(nil, []byte(mark+text)).Typed(modules).Text()); got != mark+want {
				t.Errorf("%q\nbecomes %q\nwant    %q", mark+text, got, mark+want)
			}
		}
	}
	if got := strings.Join(Parse(nil, []byte("CREATE FUNCTION f LANGUAGE WASM AS 'a/b.wasm#f'; CREATE FUNCTION g LANGUAGE WASM AS 'c#f'; SELECT f(1)")).ModulePaths(), " "); got != "a/b.wasm" {
		t.Errorf("the text has the modules %q", got)
	}
}
