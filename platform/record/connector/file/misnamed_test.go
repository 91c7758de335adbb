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
	} {
		path := write(t, filepath.Join(t.TempDir(), c.name), c.content)
		v, err := sourceSpec.Read([]byte(`{"path":"` + filepath.ToSlash(path) + `","check_names":` + strconv.FormatBool(c.name == "connect.json" || c.name == "nested.json") + "}"))
		if err != nil {
			t.Fatal(err)
		}
		var decoded string
		s, err := openSource(connector.WithWarningListener(t.Context(), func(warning string) { decoded = warning }), connector.Env{}, v, schema.MustParse("id:int64?,user_name:utf8?"))
		if err != nil {
			t.Fatal(err)
		}
		r, err := s.Open(t.Context(), connector.Split{ID: path}, nil)
		if err != nil {
			t.Fatal(err)
		}
		f, err := r.Next(t.Context())
		for _, rejected := range f.Rejected {
			decoded += rejected.Reason
		}
		f.Warning += decoded
		if _ = r.Close(); err != nil || c.name == "connect.json" && f.Batch != nil || (f.Warning == "") != (c.field == "") || !strings.Contains(f.Warning, c.field) {
			t.Errorf("%s: warning %q, error %v", c.name, f.Warning, err)
		}
	}
}
