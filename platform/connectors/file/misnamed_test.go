package file

import (
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/connector"
)

func TestAColumnThatIsNullBecauseOfItsNameIsReported(t *testing.T) {
	for _, c := range []struct{ name, content, field string }{
		{"other.csv", "id,user\n1,a\n", `"user"`},
		{"concatenated.csv", "user_name\na\n\ufeffuser_name\n", "repeats the header"},
		{"older.csv", "id\n1\n", ""},
		{"extra.csv", "id,User Name,note\n1,,x\n", ""},
		{"case.json", `{"id":1,"userName":"a"}`, `"userName"`},
		{"wrapped.json", `{"data":[{"id":1},{"id":2}]}`, `"data"`},
		{"optional.json", `{"id":1,"note":"x"}`, ""},
		{"later.json", strings.Repeat(`{"id":1,"user_name":"a"}`+"\n"+`{"id":1,"note":0}`+"\n", 100) + `{"id":2,"USER_NAME":"b"}`, `"USER_NAME"`},
		{"connect.json", `{"schema":{},"payload":{"id":1}}`, `"payload"`},
		{"export.json", `{"orders": [{"id":1}]}`, `"orders"`},
		{"nested.json", `{"user":{"id":1}}`, ""},
		{"partial.json", `{"id":1,"data":{"user_name":"a"}}`, `"data"`},
	} {
		if rows, _ := readWithNames(t, c.name, c.content, true); (rows == 0) != (c.field != "") && c.name != "later.json" && c.name != "concatenated.csv" {
			t.Errorf("%s: got %d rows with check_names", c.name, rows)
		}
		for _, strict := range []bool{false, true} {
			if _, report := readWithNames(t, c.name, c.content, strict); (report == "") != (c.field == "") || !strings.Contains(report, c.field) {
				t.Errorf("%s with check_names = %t: got the report %q", c.name, strict, report)
			}
		}
	}
	for _, record := range []string{`{"id":1,"items":[{"user_name":"a"}]}`, `{"id":1,"data":{"user_name":"a"},"user_name":null}` + "\n" + `{"id":1,"data":{"owner":{"user_name":"a"}}}`} {
		if _, report := readWithNames(t, "children.json", record, true); report != "" {
			t.Errorf("%s: got the report %q", record, report)
		}
	}
}

// readWithNames returns the number of rows in the first fetch of a file, and its warnings and rejections.
func readWithNames(t *testing.T, name, content string, checkNames bool) (rows int, report string) {
	path := write(t, filepath.Join(t.TempDir(), name), content)
	v, err := sourceSpec.Read([]byte(`{"path":"` + filepath.ToSlash(path) + `","check_names":` + strconv.FormatBool(checkNames) + "}"))
	if err != nil {
		t.Fatal(err)
	}
	s, err := openSource(connector.WithWarningListener(t.Context(), func(warning string) { report = warning }), connector.Env{}, v, schema.MustParse("id:int64?,user_name:utf8?"))
	if err != nil {
		t.Fatal(err)
	}
	r, err := s.Open(t.Context(), connector.Split{ID: path}, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	f, err := r.Next(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	for _, rejected := range f.Rejected {
		report += rejected.Reason
	}
	if f.Batch != nil {
		rows = f.Batch.Len()
		f.Batch.Release()
	}
	return rows, report + f.Warning
}
