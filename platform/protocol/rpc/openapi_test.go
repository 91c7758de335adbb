package rpc

import (
	"encoding/json"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/service/gateway"
	"github.com/weirstream/weir/platform/service/query"
)

func TestOpenAPIDescribesTheRoutes(t *testing.T) {
	type parameter struct {
		Ref      string `json:"$ref"`
		Name, In string
	}
	var doc struct {
		Paths      map[string]map[string]struct{ Parameters []parameter }
		Components struct{ Parameters map[string]parameter }
	}
	var components struct {
		Components map[string]map[string]any
	}
	for _, into := range []any{&doc, &components} {
		if err := json.Unmarshal(openAPI, into); err != nil {
			t.Fatal(err)
		}
	}
	for _, ref := range regexp.MustCompile(`"#/components/(\w+)/(\w+)"`).FindAllStringSubmatch(string(openAPI), -1) {
		if components.Components[ref[1]][ref[2]] == nil {
			t.Errorf("%s is not defined", ref[0])
		}
	}
	described := map[string]map[string][]string{} // parameter names by pattern and location
	for url, methods := range doc.Paths {
		for method, operation := range methods {
			names := map[string][]string{}
			for _, p := range operation.Parameters {
				if p.Ref != "" {
					p = doc.Components.Parameters[path.Base(p.Ref)]
				}
				names[p.In] = append(names[p.In], p.Name)
			}
			described[strings.ToUpper(method)+" "+url] = names
		}
	}
	for _, r := range (&Deps{Queries: &query.Service{}, Functions: &gateway.Gateway{}}).routes() {
		pattern := strings.ReplaceAll(r.pattern, "...}", "}")
		names, ok := described[pattern]
		if delete(described, pattern); !ok {
			t.Errorf("%s is not described", pattern)
			continue
		}
		if r.parameters != nil && !slices.Equal(names["query"], r.parameters) {
			t.Errorf("%s accepts the parameters %q, but the document lists %q", pattern, r.parameters, names["query"])
		}
		var wildcards []string
		for _, m := range regexp.MustCompile(`\{(\w+)\}`).FindAllStringSubmatch(pattern, -1) {
			wildcards = append(wildcards, m[1])
		}
		if !slices.Equal(names["path"], wildcards) {
			t.Errorf("%s has the path parameters %q in the document", pattern, names["path"])
		}
	}
	if len(described) > 0 {
		t.Errorf("these operations have no route: %q", slices.Sorted(maps.Keys(described)))
	}
}

func FuzzRequestBodies(f *testing.F) {
	f.Add([]byte(`[{"key":"a","value":{"n":1},"headers":{"h":"v"}},{"tombstone":true}]`))
	f.Add([]byte("{\"value_text\":\"a\"}\n{\"value_base64\":\"/w==\"}"))
	f.Add([]byte(`{"sql":"SELECT $1, $2","parameters":["a",[1,null]]}`))
	f.Fuzz(func(t *testing.T, body []byte) {
		if records, err := parseBatch(body); err == nil && len(records) > maxBatchRecords {
			t.Errorf("%d records are accepted", len(records))
		}
		if r, err := parseSQLRequest(body); err == nil && strings.TrimSpace(r.GetSql()) == "" {
			t.Error("an empty script is accepted")
		}
	})
}
