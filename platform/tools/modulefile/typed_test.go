package modulefile

import (
	"strings"
	"testing"
)

func TestTypesBecomeColumns(t *testing.T) {
	const head = "import { keyed, map } from \"weir\" // keyed<No, No>(\ninterface Visit { readonly user: string; at: timestamp, tags: string[] }\n" +
		"type Total = {\n  count: number\n  best?: Map<string, int64>\n  home: { city: string } | null\n  kind: \"a\" | \"b\"\n}\ninterface Loop { of: Loop }\ninterface Day { on: Date }\n"
	const visit = `[["user","utf8"],["at","timestamp"],["tags",{"list":"utf8"}]]`
	for call, want := range map[string]string{
		`keyed<Visit, Total>("user", (a, b) => a)`: `keyed<Visit, Total>({"$types":{"in":` + visit +
			`,"state":[["count","float64"],["best",{"null":{"map":["utf8","int64"]}}],["home",{"null":{"struct":[["city","utf8"]]}}],["kind","utf8"]]}}, "user", (a, b) => a)`,
		"map<Visit, { n?: bigint }>(f)":                    `map<Visit, { n?: bigint }>({"$types":{"in":` + visit + `,"out":[["n","bigint?"]]}}, f)`,
		"[1].map<string>(f)":                               "[1].map<string>(f)",
		"if (map < 3 && 4 > (5)) x = /map<Visit, Total>(/": "if (map < 3 && 4 > (5)) x = /map<Visit, Total>(/",
		"`keyed<Visit, Total>(`":                           "`keyed<Visit, Total>(`",
	} {
		got, wrong := typed(head + call)
		if wrong != nil || got != head+want {
			t.Errorf("%s: %+v\n%s\nwant\n%s", call, wrong, strings.TrimPrefix(got, head), want)
		}
	}
	for call, want := range map[string]string{
		"map<Loop, Loop>(f)": "Loop is recursive", "map<Day, Day>(f)": "on: Date is not a column type: use the timestamp",
		"map<Other, Day>(f)": "Other is not a column type", "map<string, Day>(f)": "string is not a row type", "map<{ a: 1 | string }, Day>(f)": "a: 1 is not a column type",
	} {
		if _, wrong := typed(head + call); wrong == nil || !strings.Contains(wrong.text, want) || wrong.line != strings.Count(head, "\n")+1 {
			t.Errorf("%s: %+v, want %s", call, wrong, want)
		}
	}
}
