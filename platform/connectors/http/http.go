// Package http implements a sink that sends rows to an HTTP endpoint, and a source that reads server-sent events or
// polls a URL.
package http

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/base/auth/webhook"
	"github.com/weirstream/weir/platform/connectors/shared/messaging"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/formatoptions"
)

// Connector is the connector's registry entry.
var Connector = connector.Connector{
	Name: "http",
	Doc:  "Reads server-sent events or polls an HTTP endpoint, and sends rows as JSON.",
	Example: `
CREATE TABLE orders (id BIGINT, amount DOUBLE) WITH (
  'connector' = 'http', 'url' = 'https://example.com/orders?after={after}', 'poll_interval' = '10 s'
);
CREATE TABLE alerts (id BIGINT) WITH ('connector' = 'http', 'url' = 'https://example.com/alerts');
INSERT INTO alerts SELECT id FROM orders WHERE amount > 1000;`,
	Source: messaging.Kind{Name: "http", Source: &sourceSpec, Normalize: normalizeSource}.Connector().Source,
	Sink:   &connector.SinkKind{Spec: spec, About: about, Open: open},
}

// The formats of a request body.
const (
	list  = "list"
	lines = "lines"
	row   = "row"
)

var spec = connector.Spec{
	Kind: "http sink",
	Doc: "Sends rows in batches, collecting the next batch while the previous request is in flight. A request is retried with the same Idempotency-Key " +
		"header if the server is unreachable or responds with 408, 425, 429 or 5xx. If a batch is rejected with 400, 409, 413 or 422, the sink " +
		"splits it until the offending rows are isolated. Those rows become dead letters. Any other error status fails the job. After a restart, " +
		"requests may be repeated, with the same rows and Idempotency-Key.",
	Fields: append([]connector.Field{
		{Name: "url", Type: connector.Text, Role: connector.RoleAddress, Required: true, Doc: "The URL to send requests to."},
		{Name: "method", Type: connector.Text, Role: connector.RoleTuning, Default: http.MethodPost, Doc: "The HTTP method.",
			Choices: []connector.Choice{{Name: http.MethodPost}, {Name: http.MethodPut}, {Name: http.MethodPatch}}},
		{Name: "body", Type: connector.Text, Role: connector.RoleEncoding, Default: list, Doc: "The format of the request body.", Choices: []connector.Choice{
			{Name: list, Doc: "a JSON array of rows"}, {Name: lines, Doc: "one JSON row per line"}, {Name: row, Doc: "one row per request"}}},
		{Name: "token", Type: connector.Secret, Role: connector.RoleAccess, Doc: "A bearer token for the Authorization header."},
		{Name: "signing_secret", Type: connector.Secret, Role: connector.RoleAccess, Doc: "A Base64 key, optionally preceded by whsec_, with which requests are signed as specified by Standard Webhooks."},
		{Name: "headers.#", Type: connector.Text, Role: connector.RoleAccess, Doc: "A header to add to every request."},
		{Name: "batch_rows", Type: connector.Number, Role: connector.RoleTuning, Default: "500", Doc: "The maximum number of rows per request."},
		{Name: "batch_size", Type: connector.Size, Role: connector.RoleTuning, Default: "1MiB", Doc: "The maximum size of a request. A larger row is sent in a separate request."},
		{Name: "timeout", Type: connector.Duration, Role: connector.RoleTuning, Default: "10s", Doc: "The response timeout."},
		{Name: "retry_timeout", Type: connector.Duration, Role: connector.RoleTuning, Default: "30s", Doc: "How long to retry a request, which also limits the wait for a Retry-After header. After this time, the job restarts and keeps retrying."},
		{Name: connector.WaitForCheckpoint, Type: connector.Flag, Role: connector.RoleTuning, Default: "true", Doc: "Sends rows only after a checkpoint has stored them. " +
			"Set it to false for the lowest latency, if repeated rows are harmless."},
		formatoptions.NonFiniteField,
	}, SecurityFields...),
}

// maxSize bounds batch_size. A task buffers that much, in addition to the request body built from it.
const maxSize = 64 << 20

func about(v connector.Values, _ *schema.Schema) (connector.SinkTraits, error) {
	traits := connector.SinkTraits{Takes: []connector.Mode{connector.Append}, Guarantees: []connector.Guarantee{connector.AtLeastOnce}}
	traits.WaitsForCheckpoint = v.Flag(connector.WaitForCheckpoint)
	if n := v.Number("batch_rows"); n < 1 {
		return traits, spec.Fault("batch_rows", "must be at least 1")
	}
	if n := v.Number("batch_size"); n < 1 || n > maxSize {
		return traits, spec.Fault("batch_size", "must be between 1 byte and %d MiB", maxSize>>20)
	}
	if v.Duration("timeout") <= 0 {
		return traits, spec.Fault("timeout", "must be greater than zero")
	}
	if _, err := requestHeader(spec, v); err != nil {
		return traits, err
	}
	if _, err := newClient(spec, connector.Env{}, v); err != nil {
		return traits, err
	}
	if _, err := signingKey(v); err != nil && !strings.Contains(v.Text("signing_secret"), "${secret:") {
		return traits, err
	}
	text := v.Text("url")
	if strings.Contains(text, "${secret:") {
		return traits, nil // the URL is validated after the secret has been expanded
	}
	u, err := url.Parse(text)
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Host == "" {
		return traits, spec.Fault("url", "expected an HTTP or HTTPS URL, such as https://example.com/rows") // the URL may contain a secret
	}
	return traits, nil
}

func open(_ context.Context, env connector.Env, v connector.Values, rows *schema.Schema, _ connector.SinkPlan) (connector.Sink, error) {
	if _, err := about(v, rows); err != nil {
		return nil, fmt.Errorf("%w: %w", connector.ErrPermanent, err)
	}
	u, err := url.Parse(v.Text("url"))
	if err != nil {
		return nil, fmt.Errorf("http sink: %w: invalid URL", connector.ErrPermanent)
	}
	s := &sink{
		rows: rows, method: v.Text("method"), url: u.String(), host: u.Scheme + "://" + u.Host, body: v.Text("body"), header: http.Header{},
		batchRows: int(v.Number("batch_rows")), batchSize: int(v.Number("batch_size")), retryFor: v.Duration("retry_timeout"), nonFinite: v.Flag(formatoptions.NonFinite),
	}
	if s.body == row {
		s.batchRows = 1
	}
	s.header.Set("Content-Type", "application/json")
	if s.body == lines {
		s.header.Set("Content-Type", "application/x-ndjson")
	}
	header, err := requestHeader(spec, v)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", connector.ErrPermanent, err)
	}
	maps.Copy(s.header, header)
	if s.client, err = newClient(spec, env, v); err != nil {
		return nil, fmt.Errorf("%w: %w", connector.ErrPermanent, err)
	}
	if s.signer, err = signingKey(v); err != nil {
		return nil, fmt.Errorf("%w: %w", connector.ErrPermanent, err)
	}
	s.client.Timeout = v.Duration("timeout")
	return s, nil
}

// signingKey returns nil if requests are not signed.
func signingKey(v connector.Values) (*webhook.Key, error) {
	if !v.Has("signing_secret") {
		return nil, nil
	}
	key, err := webhook.NewKey("standard", v.Text("signing_secret"))
	if err != nil {
		return nil, spec.Fault("signing_secret", "%v", err)
	}
	return &key, nil
}

type sink struct {
	connector.DirectSink
	rows      *schema.Schema
	nonFinite bool // see format.Options
	client    client
	method    string
	url       string
	host      string // for messages; the rest of the URL may contain secrets
	body      string
	header    http.Header
	signer    *webhook.Key
	batchRows int
	batchSize int
	retryFor  time.Duration
}

// Hooks implements connector.HookProvider.
func (s *sink) Hooks() connector.SinkHooks {
	return connector.SinkHooks{Try: s.Try}
}

// Close closes idle connections.
func (s *sink) Close() error {
	s.client.CloseIdleConnections()
	return nil
}
