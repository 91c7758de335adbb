package file

import (
	"path/filepath"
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
		{"later.json", `{"id":1,"USER_NAME":"a"}` + "\n" + `{"id":2,"user_name":"b"}`, ""},
	} {
		path := write(t, filepath.Join(t.TempDir(), c.name), c.content)
		v, err := sourceSpec.Read([]byte(`{"path":"` + filepath.ToSlash(path) + `"}`))
		if err != nil {
			t.Fatal(err)
		}
		s, err := openSource(t.Context(), connector.Env{}, v, schema.MustParse("id:int64?,user_name:utf8?"))
		if err != nil {
			t.Fatal(err)
		}
		r, err := s.Open(t.Context(), connector.Split{ID: path}, nil)
		if err != nil {
			t.Fatal(err)
		}
		f, err := r.Next(t.Context())
		if _ = r.Close(); err != nil || (f.Warning == "") != (c.field == "") || !strings.Contains(f.Warning, c.field) {
			t.Errorf("%s: warning %q, error %v", c.name, f.Warning, err)
		}
	}
}
