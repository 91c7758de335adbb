package frontend

import "testing"

func TestSQLIsDistinguishedFromPipelineFiles(t *testing.T) {
	for text, want := range map[string]bool{
		"CREATE TABLE t (a INT)":                        true,
		"-- a comment\n/* and\nanother */ insert\ninto": true,
		"\xef\xbb\xbfSELECT 1":                          true,
		"pipeline: select\nsources: {}":                 false,
		"{\"pipeline\": \"with\"}":                      false,
		"# create table\npipeline: x":                   false,
		"with: x":                                       false,
		"":                                              false,
	} {
		if got := IsSQL([]byte(text)); got != want {
			t.Errorf("%q: %t", text, got)
		}
	}
}

func TestASQLScriptIsNamedAfterItsFile(t *testing.T) {
	const sql = "CREATE TABLE a (n INT) WITH ('connector' = 'topic', 'topic' = 'a', 'format' = 'json');\nCREATE TABLE b (n INT) WITH ('connector' = 'topic', 'topic' = 'b', 'format' = 'json');\nINSERT INTO b SELECT n FROM a"
	if _, problems := Parse(nil, []byte(sql)).Pipeline(); len(problems) != 1 {
		t.Errorf("without a name: %v", problems)
	}
	f, problems := Parse(nil, Named([]byte(sql), "copy.v2")).Pipeline()
	if len(problems) > 0 || f.Name.Value != "copy-v2" || len(f.Sources) != 1 || len(f.Sinks) != 1 {
		t.Errorf("%v %+v", problems, f)
	}
}
