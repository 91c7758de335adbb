//go:build !light

package all

import (
	"net/http"
	"net/url"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/connectors/shared/endpoint"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/store/blob/s3test"
)

func TestEndpointsSignRequestsForAWS(t *testing.T) {
	bucket, err := url.Parse(s3test.New(t).URL(s3test.Bucket, ""))
	if err != nil {
		t.Fatal(err)
	}
	for secret, want := range map[string]int{s3test.Secret: http.StatusOK, "wrong": http.StatusForbidden} {
		client, err := endpoint.Open("api", endpoint.Config{
			URL: bucket.Query().Get("endpoint") + "/" + s3test.Bucket, Headers: map[string]string{"X-Team": "a"},
			AWS: endpoint.AWS{Service: "s3", Region: "eu-west-1", AccessKey: "key", SecretKey: secret},
		}, 1, Environment{}.Endpoints(t.Context()), func(string) {})
		if err != nil {
			t.Fatal(err)
		}
		response, err := client.Do(t.Context(), &endpoint.Request{Method: http.MethodPut, Path: "/a b?x=1", Body: []byte("body")}, "id")
		if client.Close(); err != nil || response.Status != want {
			t.Errorf("secret %s: status %d, body %s, %v", secret, response.Status, response.Body, err)
		}
	}
}

func TestALimitedNamespaceCannotSignWithTheServersCredentials(t *testing.T) {
	if _, err := awsSigner(t.Context(), connector.Env{Guest: true}, endpoint.AWS{Service: "lambda"}); err == nil || !strings.Contains(err.Error(), "set an access key") {
		t.Error(err)
	}
}
