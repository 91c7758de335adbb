package endpoint

import (
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	httpendpoint "github.com/weirstream/weir/platform/connectors/shared/endpoint"
)

func TestCallsThroughANamedEndpoint(t *testing.T) {
	const secret = "sk-0123456789"
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		if string(body) == "reject" {
			w.WriteHeader(http.StatusForbidden)
		}
		_, _ = fmt.Fprint(w, r.URL, " ", r.Header.Get("Authorization"), " ", string(body))
	}))
	defer server.Close()
	named := &Named{Name: "fn", Path: "/" + NamePlaceholder, Config: httpendpoint.Config{
		URL: server.URL + "/v1?code=${secret:ns/key}", Headers: map[string]string{"Authorization": "Bearer ${secret:ns/key}"}, Concurrency: 1,
	}}
	env := httpendpoint.Env{Dial: new(net.Dialer).DialContext, Secret: func(string, string) (string, error) { return secret, nil }}
	client, err := httpendpoint.Open(named.Name, named.Config, 1, env, func(string) {})
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	e := NewNamed(Config{Named: named}, client)
	for range 2 { // each call must release the only slot
		reply, err := e.Call(t.Context(), "a b", "", []byte("hello"))
		if want := "/v1/a%20b?code=" + secret + " Bearer " + secret + " hello"; err != nil || string(reply) != want {
			t.Errorf("reply %q, %v", reply, err)
		}
		_, err = e.Call(t.Context(), "a", "", []byte("reject"))
		if !errors.Is(err, ErrFinal) || strings.Contains(err.Error(), secret) || !strings.Contains(err.Error(), "endpoint://fn/a: status 403") {
			t.Errorf("a rejected call: %v", err)
		}
	}
}
