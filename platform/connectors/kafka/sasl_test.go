package kafka

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/weirstream/weir/platform/connectors/kafka/kafkatest"
	"github.com/weirstream/weir/platform/record/connector"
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

func TestMSKIAMSignsWithTheAssumedRole(t *testing.T) {
	const role = "arn:aws:iam::123456789012:role/msk"
	sts := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.FormValue("Action") != "AssumeRole" || r.FormValue("RoleArn") != role || !strings.Contains(r.Header.Get("Authorization"), "Credential=AKID/") {
			w.WriteHeader(http.StatusForbidden)
			return
		}
		fmt.Fprintf(w, "<AssumeRoleResponse><AssumeRoleResult><Credentials><AccessKeyId>ASSUMED</AccessKeyId><SecretAccessKey>s</SecretAccessKey>"+
			"<SessionToken>of-the-role</SessionToken><Expiration>%s</Expiration></Credentials></AssumeRoleResult></AssumeRoleResponse>", time.Now().Add(time.Hour).UTC().Format(time.RFC3339))
	}))
	defer sts.Close()
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	t.Setenv("AWS_ENDPOINT_URL_STS", sts.URL)
	const broker = "b-1.demo.abc123.c2.kafka.eu-west-1.amazonaws.com:9098" // it is never contacted
	v, err := sourceSpec.Read(marshal(t, sourceSpec.Options(map[string]string{
		"brokers": broker, "topic": "unused", "security": saslSSL, "mechanism": MSKIAM, "access_key": "AKID", "secret_key": "secret", "role": role,
	})))
	if err != nil {
		t.Fatal(err)
	}
	c, err := clusterOf(sourceSpec, connector.Env{Dial: func(ctx context.Context, network, address string) (net.Conn, error) {
		if address != sts.Listener.Addr().String() {
			return nil, fmt.Errorf("unexpected connection to %s", address)
		}
		return new(net.Dialer).DialContext(ctx, network, address)
	}}, v)
	if err != nil {
		t.Fatal(err)
	}
	m, err := c.mechanism()
	if err != nil {
		t.Fatal(err)
	}
	_, message, err := m.Authenticate(t.Context(), broker)
	if err != nil || !strings.Contains(string(message), `"x-amz-credential":"ASSUMED/`) || !strings.Contains(string(message), `"x-amz-security-token":"of-the-role"`) {
		t.Errorf("%s, %v", message, err)
	}
}

func oauthCluster(t *testing.T, with map[string]string) Cluster {
	b := kafkatest.Shared(t)
	with["brokers"], with["topic"], with["ca"] = b.Secure, "unused", b.CA
	with["properties.security.protocol"], with["properties.sasl.mechanism"] = "SASL_SSL", "OAUTHBEARER"
	with["properties.sasl.login.callback.handler.class"] = "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginCallbackHandler"
	v, err := sourceSpec.Read(marshal(t, sourceSpec.Options(with)))
	if err != nil {
		t.Fatal(err)
	}
	c, err := clusterOf(sourceSpec, testEnv, v)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func TestATokenFileIsReadForEachConnection(t *testing.T) {
	name, path := topic(t, 1), filepath.Join(t.TempDir(), "token")
	c := oauthCluster(t, map[string]string{"properties.sasl.oauthbearer.token.endpoint.url": "file://" + path})
	m, err := c.mechanism()
	if err != nil {
		t.Fatal(err)
	}
	for _, token := range []string{"", "first", unsignedToken(kafkatest.Admin)} {
		if err := os.WriteFile(path, []byte(token+"\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		if _, message, err := m.Authenticate(t.Context(), ""); (err != nil) != (token == "") || !strings.Contains(string(message), token) {
			t.Errorf("token %q: message %q, error %v", token, message, err)
		}
	}
	if _, err := sourceOf(t, SourceConfig{Cluster: c, Topic: name}).Splits(t.Context()); err != nil {
		t.Error(err)
	}
}

// The test broker ends OAUTHBEARER sessions after two seconds, so the reader must authenticate again with new tokens.
func TestReadingContinuesWhileTokensAreRenewed(t *testing.T) {
	var issued atomic.Int32
	issuer := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		issued.Add(1)
		id, _, _ := r.BasicAuth()
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(map[string]any{"access_token": unsignedToken(id), "expires_in": 1})
	}))
	t.Cleanup(issuer.Close)
	name, producer := topic(t, 1), tool(t)
	s := sourceOf(t, SourceConfig{Topic: name, Cluster: oauthCluster(t, map[string]string{
		"properties.sasl.oauthbearer.token.endpoint.url": issuer.URL, "properties.sasl.oauthbearer.client.credentials.client.id": kafkatest.Admin,
		"properties.sasl.oauthbearer.client.credentials.client.secret": "5ecret",
	})})
	r, err := s.Open(t.Context(), connector.Split{ID: "0"}, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	for n, first := 0, issued.Load(); issued.Load() < first+3; n++ {
		produce(t, producer, name, 1, n, 1)
		same(t, "read", take(t, r, 1), upTo(n, n+1, 1))
	}
}

func TestATokenServerCanHaveAPrivateCA(t *testing.T) {
	issuer := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(map[string]any{"access_token": unsignedToken(kafkatest.Admin), "expires_in": 3600})
	}))
	t.Cleanup(issuer.Close)
	c := oauthCluster(t, map[string]string{
		"token_url": issuer.URL, "username": kafkatest.Admin, "password": "5ecret",
		"token_ca": string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: issuer.Certificate().Raw})),
	})
	if _, err := sourceOf(t, SourceConfig{Cluster: c, Topic: topic(t, 1)}).Splits(t.Context()); err != nil {
		t.Error(err)
	}
}
