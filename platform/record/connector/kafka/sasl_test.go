package kafka

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/platform/record/connector/kafka/kafkatest"
)

// unsignedToken returns a JWT that the test broker accepts for a user.
func unsignedToken(user string) string {
	encode := base64.RawURLEncoding.EncodeToString
	return encode([]byte(`{"alg":"none"}`)) + "." + encode(fmt.Appendf(nil, `{"sub":%q,"exp":%d}`, user, time.Now().Add(time.Hour).Unix())) + "."
}

func TestOAuthBearer(t *testing.T) {
	b, name := kafkatest.Shared(t), topic(t, 1)
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(b.CA))
	issuer := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		id, secret, _ := r.BasicAuth()
		if secret != "5ecret" || r.FormValue("grant_type") != "client_credentials" || r.FormValue("scope") != "kafka" {
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(map[string]any{"access_token": unsignedToken(id), "expires_in": 3600})
	}))
	t.Cleanup(issuer.Close)
	for _, c := range []struct{ token, secret, want string }{
		{unsignedToken(kafkatest.Admin), "", ""},
		{unsignedToken(kafkatest.User), "", "TOPIC_AUTHORIZATION_FAILED"},
		{"", "5ecret", ""},
		{"", "wrong", "get an OAuth token"},
	} {
		cfg := cluster(t)
		cfg.Brokers, cfg.TLS, cfg.Mechanism = []string{b.Secure}, &tls.Config{RootCAs: roots, MinVersion: tls.VersionTLS12}, OAuthBearer
		cfg.Username, cfg.Password, cfg.OAuth = kafkatest.Admin, c.secret, OAuth{Token: c.token, TokenServer: issuer.URL, Scopes: []string{"kafka"}}
		_, err := sourceOf(t, SourceConfig{Cluster: cfg, Topic: name}).Splits(t.Context())
		if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

func TestMSKIAMSignsForTheBrokersRegion(t *testing.T) {
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	m, err := Cluster{Mechanism: MSKIAM, AWS: AWSKeys{ID: "AKID", Secret: "secret", Session: "session"}}.mechanism()
	if err != nil {
		t.Fatal(err)
	}
	_, message, err := m.Authenticate(t.Context(), "b-1.demo.abc123.c2.kafka.eu-west-1.amazonaws.com:9098") // makes no request
	var fields map[string]string
	if err == nil {
		err = json.Unmarshal(message, &fields)
	}
	scope := fields["x-amz-credential"]
	if err != nil || !strings.HasPrefix(scope, "AKID/") || !strings.HasSuffix(scope, "/eu-west-1/kafka-cluster/aws4_request") || fields["x-amz-security-token"] != "session" {
		t.Errorf("%s, %v", message, err)
	}
}
