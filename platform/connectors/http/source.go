package http

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"sync/atomic"
	"time"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/base/backoff"
	"github.com/weirstream/weir/platform/base/httpclient"
	"github.com/weirstream/weir/platform/connectors/shared/messaging"
	"github.com/weirstream/weir/platform/record/connector"
)

// sourceSpec is the source's spec without the format options.
var sourceSpec = messaging.SourceSpec{
	Doc: "Reads server-sent events, or polls a URL. If the server supports Last-Event-ID, each event is read exactly once. When the source polls, a response that is a JSON array produces one " +
		"row per element, and any other response produces a single row. Rows that were also in the previous response are skipped. To fetch only new rows, put {after} " +
		"in the URL. This placeholder is replaced by the value of a field in the last row that was read. " +
		"With {after}, a restart or a failed request skips only the last 16,384 rows of the previous response.",
	Fields: append([]connector.Field{
		{Name: "url", Type: connector.Text, Role: connector.RoleSelection, Required: true, Doc: "The URL to read, such as https://example.com/orders?after={after}."},
		{Name: "poll_interval", Type: connector.Duration, Role: connector.RoleProgress, Doc: "The polling interval. A Retry-After header delays the next request by up to 10 minutes. If omitted, the source reads server-sent events (text/event-stream)."},
		{Name: "cursor_field", Type: connector.Text, Role: connector.RoleSelection, Default: "id", Doc: "The field whose value replaces {after}. The value is empty until the first row is read."},
		{Name: "items", Type: connector.Text, Role: connector.RoleEncoding, Doc: "The field that contains the array of rows, if the response is an object. Use dots for nested fields."},
		{Name: "token", Type: connector.Secret, Role: connector.RoleAccess, Doc: "A bearer token for the Authorization header."},
		{Name: "headers.#", Type: connector.Text, Role: connector.RoleAccess, Doc: "A header to add to every request."},
		{Name: "timeout", Type: connector.Duration, Role: connector.RoleTuning, Default: "10s", Doc: "The response timeout. For server-sent events, the timeout applies only until the stream starts."},
	}, SecurityFields...),
	Open: openReading,
}

// The minimum poll interval, the size limits of events and responses, and the cursor placeholder in a URL.
const (
	leastEvery  = 100 * time.Millisecond
	maxEvent    = 16 << 20
	maxPolled   = 64 << 20
	placeholder = "{after}"
)

// asker makes requests.
type asker struct {
	client  client
	url     string
	host    string // for messages; the rest of the URL may contain secrets
	header  http.Header
	timeout time.Duration
	every   time.Duration
	after   string
	items   []string

	notBefore atomic.Int64 // the end of the delay that the server has requested, in Unix nanoseconds
}

// maxRetryAfter limits the delay that a server can request of a source.
const maxRetryAfter = 10 * time.Minute

// awaitServer waits for the delay of the last Retry-After header.
func (a *asker) awaitServer(ctx context.Context) error {
	if wait := time.Until(time.Unix(0, a.notBefore.Load())); wait > 0 && !backoff.Sleep(ctx, wait) {
		return ctx.Err()
	}
	return nil
}

func openReading(spec connector.Spec, env connector.Env, v connector.Values) (string, func(context.Context, messaging.StartPosition) (messaging.Inbox, error), error) {
	a := &asker{url: v.Text("url"), timeout: v.Duration("timeout"), every: v.Duration("poll_interval"), after: v.Text("cursor_field")}
	u, err := url.Parse(strings.ReplaceAll(a.url, placeholder, "0"))
	switch {
	case strings.Contains(a.url, "${secret:"): // the URL is validated after the secret has been expanded
		u = &url.URL{}
	case err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Host == "":
		return "", nil, spec.Fault("url", "expected an HTTP or HTTPS URL, such as https://example.com/orders") // it may contain a secret
	}
	if !v.Has("poll_interval") && strings.Contains(a.url, placeholder) {
		return "", nil, spec.Fault("url", "%s can be used only when the source polls the URL; set a polling interval (poll_interval: 10s)", placeholder)
	}
	if v.Has("poll_interval") && a.every < leastEvery {
		return "", nil, spec.Fault("poll_interval", "must be at least %s", leastEvery)
	}
	if a.timeout <= 0 {
		return "", nil, spec.Fault("timeout", "must be greater than zero")
	}
	if text := v.Text("items"); text != "" {
		a.items = strings.Split(text, ".")
	}
	a.host = u.Scheme + "://" + u.Host
	if a.header, err = requestHeader(spec, v); err != nil {
		return "", nil, err
	}
	if a.client, err = newClient(spec, env, v); err != nil {
		return "", nil, err
	}
	return a.host, func(ctx context.Context, from messaging.StartPosition) (messaging.Inbox, error) {
		if a.every > 0 {
			p := &poller{asker: a, place: from.Place, seen: from.Seen, asked: time.Now(), reserved: reservation{account: env.Memory}}
			if err := p.refresh(ctx); err != nil { // only a response proves that the connection works
				return nil, err
			}
			if connector.CallerOf(ctx).Once && p.lacking != "" { // an interactive caller is waiting for the error
				p.Close()
				return nil, connector.Permanentf(nil, "the response has no field %s; set the items option to the path of the array that contains the rows", p.lacking)
			}
			return p, nil
		}
		return a.events(ctx, from.Place)
	}, nil
}

// ask makes a request. The caller closes the body, which ends with ctx.
func (a *asker) ask(ctx context.Context, at string, more ...string) (*http.Response, error) {
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, at, http.NoBody)
	if err != nil {
		return nil, fmt.Errorf("%s: cannot create the request: %w", a.host, connector.ErrPermanent)
	}
	r.Header = a.header.Clone()
	for i := 0; i < len(more); i += 2 {
		if more[i+1] != "" {
			r.Header.Set(more[i], more[i+1])
		}
	}
	answer, err := a.client.Do(r)
	if whole := (*url.Error)(nil); errors.As(err, &whole) {
		err = whole.Err // the outer error contains the URL
	}
	if err != nil {
		return nil, fmt.Errorf("send request: %w", err) // an EOF on the connection is not the end of the input
	}
	if answer.StatusCode < 300 || answer.StatusCode == http.StatusNotModified {
		return answer, nil
	}
	defer answer.Body.Close()
	said := fmt.Errorf("the server responded with %d %s", answer.StatusCode, a.client.reason(answer.Body))
	if meaning(answer.StatusCode) == later {
		a.notBefore.Store(time.Now().Add(min(httpclient.RetryAfter(answer.Header.Get("Retry-After")), maxRetryAfter)).UnixNano())
		return nil, said
	}
	return nil, connector.Permanentf(said, "%v", said)
}

func normalizeSource(s connector.Settings, _ *schema.Schema) {
	s.Rewrite("poll_interval", func(string) string { return "true" }) // positions depend only on whether the source polls
}
