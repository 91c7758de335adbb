// Package elastic is the connector for Elasticsearch and OpenSearch. It writes documents in bulk, looks them up by ID and
// scans them in key order, using the REST API directly.
package elastic

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/klauspost/compress/gzip"
	"github.com/weirstream/weir/platform/base/httpclient"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/tlsoptions"
)

// Limits on the size of a response and of the reason that an error message quotes.
const (
	maxAnswer = 512 << 20
	maxShown  = 300 // bytes of a reason that are shown to users
)

// Server holds the addresses of some nodes of a cluster and the credentials for it.
type Server struct {
	Addresses []string // without a trailing slash
	User      string   // for messages; empty without authentication
	Login     string   // the Authorization header
	Gzip      bool     // requests are compressed
	Log       *slog.Logger

	tls     *tls.Config
	timeout time.Duration
	client  *http.Client  // set by Use
	node    atomic.Uint32 // the node that receives requests until it fails
}

var serverFields = slices.Concat([]connector.Field{
	{Name: "url", Also: []string{"hosts"}, Type: connector.Text, Role: connector.RoleAddress, Required: true, Public: true, Doc: "The cluster URL, such as https://search.example.com:9200, or a semicolon-separated list of node URLs. Each task uses one node and switches to the next if that node fails."},
	{Name: "username", Type: connector.Text, Role: connector.RoleAccess, Doc: "The user name."},
	{Name: "password", Type: connector.Secret, Role: connector.RoleAccess, Doc: "The password."},
	{Name: "api_key", Type: connector.Secret, Role: connector.RoleAccess, Doc: "A Base64-encoded Elasticsearch API key, as an alternative to a user name and password."},
	{Name: "timeout", Also: []string{"connection.request-timeout", "socket.timeout"}, Type: connector.Duration, Role: connector.RoleTuning, Default: "1m", Doc: "The request timeout."},
}, tlsoptions.Fields)

// serverOf parses the connection options. Its errors are *connector.FieldError.
func serverOf(spec connector.Spec, v connector.Values) (*Server, error) {
	s := &Server{User: v.Text("username"), Gzip: v.Flag("gzip")}
	for text := range strings.SplitSeq(v.Text("url"), ";") {
		u, err := url.Parse(strings.TrimSpace(text))
		if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Hostname() == "" || u.RawQuery != "" {
			return nil, spec.Fault("url", "invalid server URL %q: expected a URL such as https://search.example.com:9200", text)
		}
		if u.User != nil {
			return nil, spec.Fault("url", "the URL must not contain credentials: set username, and set password to ${secret:NAME}")
		}
		s.Addresses = append(s.Addresses, strings.TrimSuffix(u.String(), "/"))
	}
	key := v.Text("api_key")
	switch {
	case key != "" && s.User != "":
		return nil, spec.Fault("api_key", "this option cannot be combined with the username option")
	case key != "":
		s.User, s.Login = "the API key", "ApiKey "+key
	case s.User != "":
		s.Login = "Basic " + base64.StdEncoding.EncodeToString([]byte(s.User+":"+v.Text("password")))
	}
	wait := v.Duration("timeout")
	if wait <= 0 {
		return nil, spec.Fault("timeout", "must be greater than zero")
	}
	secure, err := tlsoptions.Config(spec, v)
	if err != nil {
		return nil, err
	}
	s.node.Store(rand.Uint32N(uint32(len(s.Addresses)))) // tasks share the nodes
	s.tls, s.timeout = secure, wait
	return s, nil
}

// Use applies the environment's dialer, proxy and logger. It must precede the first request.
func (s *Server) Use(env connector.Env) {
	s.Log = env.Log
	s.client = httpclient.New(env.Dial, httpclient.Options{
		Proxy: env.Proxy, TLS: s.tls, Protocol: httpclient.HTTP1, HandshakeTimeout: s.timeout, DisableCompression: true,
	})
	s.client.Timeout = s.timeout
}

// ask sends a request, and returns the response if it succeeded. The caller must not modify body afterward, because some
// transports continue to read it after the response has arrived.
func (s *Server) ask(ctx context.Context, method, path string, body []byte) ([]byte, error) {
	at := s.node.Load()
	address := s.Addresses[int(at)%len(s.Addresses)]
	packed := s.Gzip && len(body) > 0
	if packed {
		var b bytes.Buffer
		w, err := gzip.NewWriterLevel(&b, gzip.BestSpeed)
		if err == nil {
			_, err = w.Write(body)
		}
		if err = errors.Join(err, w.Close()); err != nil {
			return nil, err
		}
		body = b.Bytes()
	}
	r, err := http.NewRequestWithContext(ctx, method, address+path, bytes.NewReader(body))
	if err != nil {
		return nil, connector.Permanentf(err, "%s: cannot create the request: %v", address, err)
	}
	r.Header.Set("Content-Type", "application/json")
	if packed {
		r.Header.Set("Content-Encoding", "gzip")
	}
	if s.Login != "" {
		r.Header.Set("Authorization", s.Login)
	}
	a, err := s.client.Do(r)
	if err != nil {
		s.node.CompareAndSwap(at, at+1)
		return nil, unreached(address, err)
	}
	defer a.Body.Close()
	text, err := io.ReadAll(io.LimitReader(a.Body, maxAnswer))
	switch {
	case a.StatusCode >= 500:
		s.node.CompareAndSwap(at, at+1)
		fallthrough
	case a.StatusCode >= 300:
		return nil, s.refusal(address, a.StatusCode, text)
	case err != nil:
		return nil, &connector.Fault{Text: fmt.Sprintf("%s: %v", address, err), Err: err}
	}
	return text, nil
}

// unreached explains why there was no response.
func unreached(address string, err error) error {
	if whole := (*url.Error)(nil); errors.As(err, &whole) {
		err = whole.Err
	}
	var stranger x509.UnknownAuthorityError
	var other x509.HostnameError
	switch {
	case errors.Is(err, connector.ErrPermanent), errors.Is(err, context.Canceled):
		return err
	case errors.As(err, &stranger):
		return connector.Permanentf(err, "the certificate of %s is signed by an unknown authority; set the ca option to the CA certificate", address)
	case errors.As(err, &other):
		return connector.Permanentf(err, "the certificate of %s does not match the host name: %v", address, err)
	case strings.Contains(err.Error(), "server gave HTTP response to HTTPS client"):
		return connector.Permanentf(err, "%s does not use TLS: change the URL to http://", address)
	}
	return &connector.Fault{Text: fmt.Sprintf("cannot connect to %s: %v", address, err), Err: err}
}

// reason is the server's own description of an error.
type reason struct {
	Type   string  `json:"type"`
	Reason string  `json:"reason"`
	Cause  *reason `json:"caused_by"`
}

func (r *reason) String() string {
	text := cmp.Or(r.Reason, r.Type)
	for c := r.Cause; c != nil; c = c.Cause {
		if !strings.Contains(text, c.Reason) {
			text += ": " + c.Reason
		}
	}
	return shown(text)
}

func shown(text string) string {
	text = strings.Join(strings.Fields(text), " ")
	if len(text) > maxShown {
		text = strings.ToValidUTF8(text[:maxShown], "") + "…"
	}
	return text
}

// status is an unsuccessful response.
type status struct {
	error
	code int
}

func (s *status) Unwrap() error { return s.error }

func codeOf(err error) int {
	if s := (*status)(nil); errors.As(err, &s) {
		return s.code
	}
	return 0
}

// refusal converts a response to an error.
func (s *Server) refusal(address string, code int, text []byte) error {
	why := &reason{}
	var a struct {
		Error json.RawMessage `json:"error"`
	}
	if json.Unmarshal(text, &a) != nil || json.Unmarshal(a.Error, why) != nil && json.Unmarshal(a.Error, &why.Reason) != nil {
		why.Reason = string(text)
	}
	var err error
	switch {
	case connector.TransientStatus(code) || why.transient():
		err = &connector.Fault{Text: fmt.Sprintf("%s returned status %d: %s", address, code, why)}
	case code == http.StatusUnauthorized && s.Login == "":
		err = connector.Permanentf(nil, "%s requires authentication: set username and password, or api_key", address)
	case code == http.StatusUnauthorized:
		err = connector.Permanentf(nil, "authentication failed for %s at %s: check the password or API key", s.User, address)
	case code == http.StatusForbidden:
		err = connector.Permanentf(nil, "permission denied for %s at %s: %s", cmp.Or(s.User, "the anonymous user"), address, why)
	default:
		err = connector.Permanentf(nil, "%s returned status %d: %s", address, code, why)
	}
	return &status{err, code}
}

// greet checks that a server responds, and returns its description. Some API keys can write but lack the permission for this request.
func (s *Server) greet(ctx context.Context) (string, error) {
	text, err := s.ask(ctx, http.MethodGet, "/", nil)
	if codeOf(err) == http.StatusForbidden {
		return "the server", nil
	}
	if err != nil {
		return "", err
	}
	var about struct {
		Version struct{ Number, Distribution string }
	}
	if json.Unmarshal(text, &about) != nil || about.Version.Number == "" {
		return "", connector.Permanentf(nil, "the server at %s is neither Elasticsearch nor OpenSearch", s.Addresses[0])
	}
	name := "Elasticsearch"
	if about.Version.Distribution == "opensearch" {
		name = "OpenSearch"
	}
	return name + " " + about.Version.Number, nil
}
