package elastic

import (
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/connectors/shared/database/databasetest"
	"github.com/weirstream/weir/platform/record/connector"
)

// The test server has no security plugin, so a mock denies access to the aliases. Its only index is "orders".
func TestAnAliasThatCannotBeInspectedIsRejected(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.URL.Path == "/":
			_, _ = io.WriteString(w, `{"version":{"number":"8.17.0"}}`)
		case strings.HasSuffix(r.URL.Path, "/_mget"):
			_, _ = io.WriteString(w, `{"docs":[{"_index":"orders","_id":"1","found":true,"_source":{"s":"a"}}]}`)
		case strings.HasPrefix(r.URL.Path, "/_alias/"):
			w.WriteHeader(http.StatusForbidden)
			_, _ = io.WriteString(w, `{"error":{"type":"security_exception","reason":"action [indices:admin/aliases/get] is unauthorized"},"status":403}`)
		default:
			t.Errorf("unexpected request for %s", r.URL.Path)
		}
	}))
	defer server.Close()
	denied := func(err error) bool {
		return errors.Is(err, connector.ErrPermanent) && strings.Contains(err.Error(), "grant view_index_metadata")
	}
	keys := databasetest.Made(t, schema.MustParse("n:int64"), `{"n":1}`)
	defer keys.Release()
	for index, isAlias := range map[string]bool{"orders": false, "recent": true} {
		v, err := sourceSpec.Read(json.RawMessage(`{"url":"` + server.URL + `","index":"` + index + `"}`))
		if err != nil {
			t.Fatal(err)
		}
		l, err := openLookup(t.Context(), env(nil), v, []string{"n"}, databasetest.Schema)
		if err == nil {
			b, _, failed := l.Find(t.Context(), keys)
			if err = errors.Join(failed, l.Close()); err == nil {
				databasetest.Same(t, databasetest.Lines(b), []string{`{"n":1,"s":"a"}`})
			}
		}
		if denied(err) != isAlias || !isAlias && err != nil {
			t.Errorf("a lookup in %s returned the error %v", index, err)
		}
	}

	w, err := sinkOf(t, nil, server.URL, `"index":"recent","key":"n","single_index":true`, databasetest.Schema, connector.AtLeastOnce).Open(t.Context(), connector.WriterID{Pipeline: "p"})
	if err == nil {
		rows := databasetest.Rows(0, 1)
		defer rows.Release()
		err = errors.Join(w.Write(rows), w.Flush(t.Context()), w.Close())
	}
	if !denied(err) {
		t.Errorf("the sink returned the error %v", err)
	}
}
