package pipelinefile

import (
	"strings"
	"testing"
)

func TestSettingsThatWouldBeIgnoredAreRejected(t *testing.T) {
	for text, want := range map[string]string{
		"sources: {s: {topic: a, options: {topic: b}}}":                                         `line 2, column 42: source s sets topic to "a" and options.topic to "b"`,
		"sources: {s: {file: a, options: {path: b}}}":                                           `sets file to "a" and options.path to "b"`,
		"sources: {s: {topic: a, start: latest, options: {start: earliest}}}":                   "options.start",
		"sinks: {s: {input: i, topic: a, key: [x, y], options: {key: x}}}":                      `sink s sets key to "x;y"`,
		"sinks: {s: {input: i, file: a, format: csv, options: {format: json}}}":                 "options.format",
		"functions: {ingress: [{topic: a, to: x/y, options: {topic: b}}]}":                      "options.topic",
		"functions: {egress: [{id: x/y, topic: a, options: {topic: b}}]}":                       "options.topic",
		"operators: {o: {kind: project, input: i, config: {where: }}}":                          "operator o has an empty where condition",
		`operators: {o: {kind: join, input: i, config: {where: " "}}}`:                          "empty where condition",
		"operators:\n  o:\n    kind: project\n    input: i\n    config:\n      where: !deleted": "empty where condition",

		"sources: {s: {topic: a, options: {topic: a}}}":                      "",
		"sinks: {s: {input: i, topic: a, key: [x, y], options: {key: x;y}}}": "",
		"sources: {s: {connector: kafka, options: {topic: b}}}":              "",
		"operators: {o: {function: f, input: i, config: {where: }}}":         "",
	} {
		_, problems := Parse([]byte("pipeline: p\n" + text))
		if want == "" && len(problems) > 0 || want != "" && (len(problems) != 1 || !strings.Contains(problems[0].Error(), want)) {
			t.Errorf("%s: got %v, want %q", text, problems, want)
		}
	}
}
