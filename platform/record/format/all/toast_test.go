package all

import (
	"fmt"
	"strings"
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/format"
	"github.com/weirstream/weir/platform/record/format/changejson"
	"github.com/weirstream/weir/platform/record/format/changerow"
	"github.com/weirstream/weir/platform/record/format/json"
)

// The placeholders follow the rules of Debezium's PostgreSQL connector for each column type.
func TestEveryFormOfTheToastPlaceholderIsReplaced(t *testing.T) {
	const text = `"__debezium_unavailable_value"`
	perByte := func(element string) string {
		var elements []string
		for _, b := range []byte(strings.Trim(text, `"`)) {
			elements = append(elements, fmt.Sprintf(element, b))
		}
		return "[" + strings.Join(elements, ",") + "]"
	}
	for _, c := range []struct{ column, old, placeholder string }{
		{"utf8", `"a"`, text},
		{"utf8", `"a"`, "[" + text + "]"},
		{"utf8", `"a"`, perByte("%d")},
		{"list<utf8>", `["a"]`, `["b68a35a7-17ad-35b3-af2a-ae46edb4545a"]`},
		{"list<binary>", `["YQ=="]`, `["X19kZWJleml1bV91bmF2YWlsYWJsZV92YWx1ZQ=="]`},
		{"map<utf8,utf8>", `{"k":"a"}`, "{" + text + ":" + text + "}"},
		{"list<int16>", `[1]`, perByte("%d")},
		{"list<float32>", `[1.5]`, perByte("%d.0")},
		{"list<decimal(5,2)>", `[1.25]`, perByte("%d.00")},
		{"list<time>", `[]`, perByte(`"00:00:00.%06d"`)},
	} {
		columns, o := schema.MustParse("v:"+c.column+"?"), format.Options{AnyText: true}
		textual, err := changejson.NewDecoder("debezium-json", columns, o)
		if err != nil {
			t.Fatal(err)
		}
		typed, err := changerow.NewDecoder(columns, nil, func(envelope *schema.Schema) (format.Decoder, error) { return json.NewDecoder(envelope, o) })
		if err != nil {
			t.Fatal(err)
		}
		for _, d := range []format.Changes{textual, typed} {
			for old, want := range map[string]string{c.old: `{"v":` + c.old + `}`, "null": "TOAST", c.placeholder: "TOAST"} {
				b := batch.NewBuilder(columns)
				_, err := d.DecodeChanges(b, &format.Record{Value: fmt.Appendf(nil, `{"op":"u","before":{"v":%s},"after":{"v":%s}}`, old, c.placeholder)})
				got := fmt.Sprint(err)
				if err == nil {
					got = string(json.NewEncoder(columns).Append(nil, b.Rows.Columns(), 1))
				}
				if !strings.Contains(got, want) {
					t.Errorf("%T, %s after %s: got %s, want %s", d, c.placeholder, old, got, want)
				}
			}
		}
	}
}
