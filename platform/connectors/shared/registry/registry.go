// Package registry is a client for schema registries that implement the Confluent REST API. It fetches the schemas that
// records reference and registers the schemas of written records. It does not interpret schemas.
package registry

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/sr"
	"github.com/weirstream/weir/platform/base/backoff"
	"github.com/weirstream/weir/platform/base/httpclient"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/format"
)

const (
	requestTimeout   = 10 * time.Second
	maxResponseBytes = 16 << 20
	maxReferences    = 1000            // per schema, including indirect ones
	missingFor       = 5 * time.Second // how long an unknown schema ID is not requested again
	maxMissing       = 1024            // unknown schema IDs that are remembered
)

// retryPolicy covers short outages. After its timeout the job restarts and keeps retrying.
var retryPolicy = backoff.Policy{Initial: 100 * time.Millisecond, Max: 2 * time.Second, Timeout: 3 * time.Second}

// Config describes how to connect to a registry.
type Config struct {
	URL   string
	Login string // user:password, or empty
	Token string
	TLS   *tls.Config // nil uses the system's CA certificates
	Dial  httpclient.Dial
	Proxy func(*http.Request) (*url.URL, error) // may be nil
}

// Client caches the schemas of one registry. It is safe for concurrent use.
type Client struct {
	base      string
	api       *sr.Client
	transport *http.Transport

	mu      sync.Mutex
	known   map[int32]format.Schema
	guids   map[[16]byte]int32   // their keys in known, which are negative
	missing map[string]time.Time // when the registry last reported the ID or GUID as unknown
}

// Check validates a registry URL.
func Check(address string) error {
	u, err := url.Parse(address)
	switch {
	case err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Host == "":
		return errors.New("invalid schema registry URL: expected a URL such as http://registry:8081")
	case u.User != nil:
		return errors.New("the URL must not contain credentials: use the registry_credentials option")
	}
	return nil
}

// New returns a client. It connects on first use.
func New(cfg Config) (*Client, error) {
	if err := Check(cfg.URL); err != nil {
		return nil, err
	}
	c := &Client{base: strings.TrimRight(cfg.URL, "/"), known: map[int32]format.Schema{}, guids: map[[16]byte]int32{}, missing: map[string]time.Time{}}
	c.transport = httpclient.NewTransport(cfg.Dial, httpclient.Options{Proxy: cfg.Proxy, TLS: cfg.TLS, HandshakeTimeout: requestTimeout})
	client := httpclient.WithoutRedirects(limitedTransport{c.transport})
	client.Timeout = requestTimeout
	opts := []sr.ClientOpt{sr.URLs(c.base), sr.UserAgent("weir"), sr.HTTPClient(client)}
	if user, password, ok := strings.Cut(cfg.Login, ":"); ok {
		opts = append(opts, sr.BasicAuth(user, password))
	} else if cfg.Token != "" {
		opts = append(opts, sr.BearerToken(cfg.Token))
	}
	var err error
	c.api, err = sr.NewClient(opts...)
	return c, err
}

// limitedTransport limits the size of responses.
type limitedTransport struct{ next http.RoundTripper }

// RoundTrip implements http.RoundTripper.
func (t limitedTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	resp, err := t.next.RoundTrip(r)
	if err == nil {
		resp.Body = http.MaxBytesReader(nil, resp.Body, maxResponseBytes)
	}
	return resp, err
}

// call runs a request and retries it during an outage.
func call[T any](ctx context.Context, request func() (T, error)) (T, error) {
	for retry := retryPolicy.Start(); ; {
		result, err := request()
		status, _ := statusOf(err)
		if err == nil || errors.Is(err, connector.ErrPermanent) || status != 0 && !connector.TransientStatus(status) || !retry.Wait(ctx) {
			return result, err
		}
	}
}

// Find implements format.Schemas. Only the registry's own statement that it has no such ID blames the record.
func (c *Client) Find(id int32) (format.Schema, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if s, ok := c.known[id]; ok {
		return s, nil
	}
	return c.fetch(id, strconv.Itoa(int(id)), func(ctx context.Context) (sr.Schema, error) { return c.api.SchemaByID(ctx, int(id)) })
}

// Resolve implements format.GUIDResolver.
func (c *Client) Resolve(guid [16]byte) (int32, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if id, ok := c.guids[guid]; ok {
		return id, nil
	}
	id, name := int32(-1-len(c.guids)), fmt.Sprintf("%x-%x-%x-%x-%x", guid[:4], guid[4:6], guid[6:8], guid[8:10], guid[10:])
	_, err := c.fetch(id, name, func(ctx context.Context) (sr.Schema, error) {
		found, err := c.api.SchemaByGUID(ctx, name)
		return found.Schema, err
	})
	if err == nil {
		c.guids[guid] = id
	}
	return id, err
}

// fetch requests the schema with an ID or GUID, and caches it under id. The lock is held.
func (c *Client) fetch(id int32, name string, request func(context.Context) (sr.Schema, error)) (format.Schema, error) {
	if at, ok := c.missing[name]; ok && time.Since(at) < missingFor {
		return format.Schema{}, c.notFound(name)
	}
	ctx, cancel := context.WithTimeout(context.Background(), retryPolicy.Timeout+requestTimeout)
	defer cancel()
	found, err := call(ctx, func() (sr.Schema, error) { return request(ctx) })
	if isNotFound(err) {
		if len(c.missing) >= maxMissing {
			clear(c.missing)
		}
		c.missing[name] = time.Now()
		return format.Schema{}, c.notFound(name)
	}
	s := format.Schema{ID: id, Kind: found.Type.String(), Text: found.Schema}
	if err == nil && s.Text == "" {
		err = errors.New("the response contains no schema: check the registry URL, including its path")
	}
	if err == nil {
		s.Needed, err = c.resolve(ctx, found.References, nil, 0)
	}
	if err != nil {
		return s, &format.Unready{Err: fmt.Errorf("cannot fetch schema %s: %w", name, c.explain(err))}
	}
	c.known[id] = s
	return s, nil
}

// Latest returns the latest version of a subject's schema.
func (c *Client) Latest(ctx context.Context, subject string) (format.Schema, error) {
	const latestVersion = -1
	return c.Version(ctx, subject, latestVersion)
}

// Version returns one version of a subject's schema.
func (c *Client) Version(ctx context.Context, subject string, version int) (format.Schema, error) {
	found, err := call(ctx, func() (sr.SubjectSchema, error) { return c.api.SchemaByVersion(ctx, subject, version) })
	s := format.Schema{ID: int32(found.ID), Version: found.Version, Kind: found.Type.String(), Text: found.Schema.Schema}
	if isNotFound(err) {
		return s, fmt.Errorf("subject %s: %w", subject, missingSubjectError{c.explain(err)})
	}
	if err == nil {
		s.Needed, err = c.resolve(ctx, found.References, nil, 0)
	}
	if err != nil {
		return s, fmt.Errorf("subject %s: %w", subject, c.explain(err))
	}
	return s, nil
}

func (c *Client) notFound(name string) error {
	return &format.Error{Reason: fmt.Sprintf("schema %s not found in the schema registry at %s", name, c.base)}
}

// resolve appends the referenced schemas to all, each after the schemas that it references itself.
func (c *Client) resolve(ctx context.Context, references []sr.SchemaReference, all []format.Needed, depth int) ([]format.Needed, error) {
	for _, ref := range references {
		if len(all)+depth >= maxReferences {
			return nil, fmt.Errorf("%w: the schema has more than %d references", connector.ErrPermanent, maxReferences)
		}
		if slices.ContainsFunc(all, func(n format.Needed) bool { return n.Name == ref.Name }) {
			continue
		}
		found, err := call(ctx, func() (sr.SubjectSchema, error) { // a soft-deleted version is still referenced by old records
			return c.api.SchemaByVersion(sr.WithParams(ctx, sr.ShowDeleted), ref.Subject, ref.Version)
		})
		if err != nil {
			return nil, err
		}
		if all, err = c.resolve(ctx, found.References, all, depth+1); err != nil {
			return nil, err
		}
		all = append(all, format.Needed{Name: ref.Name, Text: found.Schema.Schema})
	}
	return all, nil
}

// Register returns the ID of a schema under a subject. It registers the schema only if the subject does not have it
// yet, so read-only credentials are enough for a schema that was registered in advance.
func (c *Client) Register(ctx context.Context, subject, kind, text string) (int32, error) {
	return c.idOf(ctx, subject, kind, text, true)
}

// Lookup returns the ID of a schema that a subject already has.
func (c *Client) Lookup(ctx context.Context, subject, kind, text string) (int32, error) {
	return c.idOf(ctx, subject, kind, text, false)
}

func (c *Client) idOf(ctx context.Context, subject, kind, text string, register bool) (int32, error) {
	s := sr.Schema{Schema: text}
	if err := s.Type.UnmarshalText([]byte(kind)); err != nil {
		return 0, err
	}
	found, err := call(ctx, func() (sr.SubjectSchema, error) { return c.api.LookupSchema(ctx, subject, s) })
	id := found.ID
	if status, _ := statusOf(err); register && status != 0 && !connector.TransientStatus(status) {
		id, err = call(ctx, func() (int, error) { return c.api.RegisterSchema(ctx, subject, s, -1, -1) })
	}
	if err == nil && id == 0 {
		err = errors.New("the response contains no schema ID: check the registry URL, including its path")
	}
	if err != nil {
		return 0, fmt.Errorf("subject %s: %w", subject, c.explain(err))
	}
	return int32(id), nil
}

// Close closes idle connections.
func (c *Client) Close() { c.transport.CloseIdleConnections() }
