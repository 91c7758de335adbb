package bucketoptions

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/record/connector"
)

var testSpec = connector.Spec{Kind: "test", Fields: Fields}

// requestHeaders writes and reads a file, and returns the policy headers of each request.
func requestHeaders(t *testing.T, options string, lent map[string]string, remoteSigning bool) (string, error) {
	requests := make(chan string, 8)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		words := []string{r.Method}
		for _, name := range []string{"x-amz-server-side-encryption", "x-amz-server-side-encryption-aws-kms-key-id", "x-amz-request-payer"} {
			if strings.Contains(strings.ToLower(r.Header.Get("Authorization")), name) { // it is signed
				words = append(words, r.Header.Get(name))
			}
		}
		requests <- strings.Join(words, " ")
		w.Header().Set("Content-Length", "0")
	}))
	defer server.Close()
	given := map[string]string{"endpoint": server.URL, "region": "us-east-1", "access_key": "id", "secret_key": "secret"}
	for option := range strings.FieldsSeq(options) {
		name, value, _ := strings.Cut(option, "=")
		given[name] = value
	}
	encoded, _ := json.Marshal(testSpec.Options(given))
	v, err := testSpec.Read(encoded)
	if err == nil {
		err = CheckPolicy(testSpec, v)
	}
	if err != nil {
		return "", err
	}
	files, err := Open(connector.Env{}, v, "b", lent, false)
	if err != nil {
		return "", err
	}
	if remoteSigning {
		files.SignWith(func(r *http.Request, _ string) error {
			r.Header.Set("Authorization", fmt.Sprint(r.Header))
			return nil
		})
	}
	err = errors.Join(files.Create(t.Context(), "a", []byte("a")), files.Replace(t.Context(), "a", []byte("b")))
	if _, failed := files.Stat(t.Context(), "a"); failed != nil || err != nil {
		t.Fatal(err, failed)
	}
	created, replaced := <-requests, <-requests
	if created != replaced {
		t.Errorf("%s: created with %q, but replaced with %q", options, created, replaced)
	}
	return created + ", " + <-requests, nil
}

func TestEncryptionAndPayerOptionsBecomeSignedHeaders(t *testing.T) {
	vended := map[string]string{"s3.sse.type": "KMS", "s3.sse.key": "vended"}
	custom := map[string]string{"s3.sse.type": "custom", "s3.sse.key": "key material"}
	for _, c := range []struct {
		options string
		lent    map[string]string
		want    string
	}{
		{"", nil, "PUT, HEAD"},
		{"encryption=s3", nil, "PUT AES256, HEAD"},
		{"encryption=kms requester_pays=true", nil, "PUT aws:kms requester, HEAD requester"},
		{"s3.sse.type=dsse-kms s3.sse.key=alias/lake", nil, "PUT aws:kms:dsse alias/lake, HEAD"},
		{"", vended, "PUT aws:kms vended, HEAD"},
		{"encryption=kms kms_key=own", vended, "PUT aws:kms own, HEAD"},
		{"encryption=none", vended, "PUT, HEAD"},
		{"encryption=kms", custom, "PUT aws:kms, HEAD"},
		{"", custom, `sets s3.sse.type to "custom", which is not supported`},
		{"encryption=s3 kms_key=k", nil, "requires encryption to be kms"},
		{"anonymous=true requester_pays=true", nil, "cannot be accessed anonymously"},
	} {
		for _, remoteSigning := range []bool{false, true} {
			if got, err := requestHeaders(t, c.options, c.lent, remoteSigning); got != c.want && (err == nil || !strings.Contains(err.Error(), c.want)) {
				t.Errorf("%s with %v: got %q, %v; want %s", c.options, c.lent, got, err, c.want)
			}
		}
	}
}
