package endpoint

import (
	"context"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/weirstream/weir/platform/connectors/shared/allowlist"
	"github.com/weirstream/weir/platform/record/connector"
)

const testSecret = "sk-0123456789"

func openClient(t *testing.T, config Config, tasks int, limits *allowlist.Limits) *Client {
	t.Helper()
	env := Env{Dial: limits.Dial, Secret: func(string, string) (string, error) { return testSecret, nil }}
	c, err := Open("api", config, tasks, env, func(reason string) {
		if strings.Contains(reason, testSecret) {
			t.Errorf("a status message contains the secret: %s", reason)
		}
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c
}

// inProcess serves requests without a network, so that tests can use virtual time.
type inProcess http.HandlerFunc

func (h inProcess) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	if h(w, r); r.Context().Err() != nil {
		return nil, context.Cause(r.Context())
	}
	return w.Result(), nil
}

func get(path string) *Request { return &Request{Endpoint: "api", Method: http.MethodGet, Path: path} }

func TestRetries(t *testing.T) {
	const ms = time.Millisecond
	for _, c := range []struct {
		name       string
		config     Config
		statuses   []int // the last status repeats; 0 means no response
		retryAfter string
		want       []time.Duration // the starts of the attempts
		wantError  string
	}{
		{"backoff", Config{}, []int{500, 503, 408, 200}, "", []time.Duration{0, 100 * ms, 300 * ms, 700 * ms}, ""},
		{"Retry-After in seconds", Config{}, []int{429, 200}, "42", []time.Duration{0, 42 * time.Second}, ""},
		{"Retry-After as a date", Config{}, []int{503, 200}, "Sat, 01 Jan 2000 00:01:00 GMT", []time.Duration{0, time.Minute}, ""},
		{"Retry-After beyond the deadline", Config{}, []int{429}, "3600", []time.Duration{0}, "GET /x on endpoint api: status 429 Too Many Requests"},
		{"a conflict with an unanswered attempt", Config{TimeoutMs: 1000}, []int{0, 409, 200}, "", []time.Duration{0, 1100 * ms, 1300 * ms}, ""},
		{"another conflict", Config{}, []int{503, 409}, "", []time.Duration{0, 100 * ms}, ""},
		{"client error", Config{}, []int{404}, "", []time.Duration{0}, ""},
		{"attempts", Config{Attempts: 2}, []int{502}, "", []time.Duration{0, 100 * ms}, "GET /x on endpoint api: status 502 Bad Gateway (after 2 attempts)"},
		{"timeouts", Config{TimeoutMs: 1000, RetryTimeoutMs: 2000}, []int{0}, "", []time.Duration{0, 1100 * ms}, "GET /x on endpoint api: no response within 1s (after 2 attempts)"},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c.config.URL = "http://api.test"
				client, start := openClient(t, c.config, 1, nil), time.Now()
				var starts []time.Duration
				client.current.Load().http.Transport = inProcess(func(w http.ResponseWriter, r *http.Request) {
					status := c.statuses[min(len(starts), len(c.statuses)-1)]
					starts = append(starts, time.Since(start))
					if key := r.Header.Get("Idempotency-Key"); key != "key" {
						t.Errorf("Idempotency-Key = %q", key)
					}
					if status == 0 {
						<-r.Context().Done()
						return
					}
					w.Header().Set("Retry-After", c.retryAfter)
					w.WriteHeader(status)
				})
				response, err := client.Do(t.Context(), get("/x?user=ann"), "key")
				if err != nil || response.Error != c.wantError || response.Status != c.statuses[len(c.statuses)-1] || !slices.Equal(starts, c.want) {
					t.Errorf("attempts at %v, want %v; response %+v, %v", starts, c.want, response, err)
				}
			})
		})
	}
}

func TestTasksShareTheLimits(t *testing.T) {
	for _, c := range []struct {
		config Config
		want   time.Duration // for 20 requests of one second on one of two tasks
	}{
		{Config{Concurrency: 8}, 5 * time.Second},
		{Config{Concurrency: 8, Operators: 2}, 10 * time.Second},
		{Config{RateLimit: 4}, 19*time.Second/2 + time.Second},
	} {
		synctest.Test(t, func(t *testing.T) {
			c.config.URL = "http://api.test"
			client, start := openClient(t, c.config, 2, nil), time.Now()
			client.current.Load().http.Transport = inProcess(func(http.ResponseWriter, *http.Request) { time.Sleep(time.Second) })
			var requests sync.WaitGroup
			for range 20 {
				requests.Go(func() {
					if _, err := client.Do(t.Context(), get("/"), ""); err != nil {
						t.Error(err)
					}
				})
			}
			if requests.Wait(); time.Since(start) != c.want {
				t.Errorf("%+v: took %s, want %s", c.config, time.Since(start), c.want)
			}
		})
	}
}

func TestSecretsReachOnlyTheServer(t *testing.T) {
	var received string
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		received = fmt.Sprint(r.URL, "|", r.Header["Authorization"], "|", r.Header.Get("X-Own"), "|", string(body))
		w.Header().Set("Location", "/elsewhere?key="+testSecret)
		w.WriteHeader(http.StatusFound)
		_, _ = io.WriteString(w, "invalid key "+testSecret)
	}))
	defer server.Close()
	const reference = "${secret:default/key}"
	config := Config{URL: server.URL + "/v1/?key=" + reference, Headers: map[string]string{"Authorization": "Bearer " + reference}, Attempts: 1}
	request := &Request{Endpoint: "api", Method: http.MethodPost, Path: "/a b/c%2Fd?n=1", Headers: map[string]string{"authorization": "mine", "x-own": reference}, Body: []byte(reference)}
	if _, err := openClient(t, config, 1, nil).Do(t.Context(), request, ""); !errors.Is(err, connector.ErrPermanent) {
		t.Errorf("with an untrusted certificate: %v", err)
	}

	config.CA = string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}))
	client := openClient(t, config, 1, nil)
	response, err := client.Do(t.Context(), request, "")
	if want := "/v1/a%20b/c%2Fd?key=" + testSecret + "&n=1|[Bearer " + testSecret + "]|" + reference + "|" + reference; err != nil || received != want {
		t.Errorf("the server received %s, want %s; %v", received, want, err)
	}
	if response.Status != http.StatusFound || string(response.Body) != "invalid key [redacted]" || response.Headers["location"] != "/elsewhere?key=[redacted]" {
		t.Errorf("response: %+v", response)
	}

	client.Close()
	client.current.Load().http.Transport = &http.Transport{DialContext: func(context.Context, string, string) (net.Conn, error) { return nil, errors.New("connection refused") }}
	if response, _ = client.Do(t.Context(), request, ""); response.Error != "POST /a b/c%2Fd on endpoint api: connection refused" {
		t.Errorf("error: %s", response.Error)
	}
}

func TestHostLimitsFailTheJob(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { t.Error("the server was reached") }))
	defer server.Close()
	limits, err := allowlist.Parse("team", allowlist.None, "")
	if err != nil {
		t.Fatal(err)
	}
	var refusal *allowlist.Refusal
	if _, err := openClient(t, Config{URL: server.URL}, 1, limits).Do(t.Context(), get("/"), ""); !errors.As(err, &refusal) {
		t.Errorf("got %v, want a refusal", err)
	}
}

func TestInvalidRequestsAreNotSent(t *testing.T) {
	client := openClient(t, Config{URL: "http://api.test/v1"}, 1, nil)
	client.current.Load().http.Transport = inProcess(func(_ http.ResponseWriter, r *http.Request) { t.Errorf("sent %s", r.URL) })
	for _, r := range []*Request{
		get("../admin"), get("/a/%2e%2e/%2E%2E/admin"), get("https://other.test/"), get("/100%"), get("/a#b"), get("/?q=a b"),
		{Method: "CONNECT"}, {Method: http.MethodGet, Headers: map[string]string{"a": "b\r\nc: d"}},
	} {
		if response, err := client.Do(t.Context(), r, ""); err != nil || response.Error == "" {
			t.Errorf("%+v: response %+v, %v", r, response, err)
		}
	}
}

func FuzzRequestStaysBelowTheBaseURL(f *testing.F) {
	for _, path := range []string{"", "/a?b=c", "//other.test/x", "@other.test", "/a/..%2fb", "/é [x]"} {
		f.Add(path)
	}
	base := &url.URL{Scheme: "https", Host: "api.test", Path: "/v1"}
	f.Fuzz(func(t *testing.T, path string) {
		u, err := get(path).resolve(base)
		if err != nil {
			return
		}
		sent, err := url.Parse(u.String())
		if err != nil || sent.Host != base.Host || !strings.HasPrefix(sent.Path+"/", "/v1/") || strings.Contains(sent.Path+"/", "/../") {
			t.Fatalf("path %q leads to %s: %v", path, u, err)
		}
	})
}

func TestOneAttemptSendsAPostOnceOnAReusedConnection(t *testing.T) {
	var dropped atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Idempotency-Key") != "key" {
			t.Errorf("the request has the headers %v", r.Header)
		}
		if r.URL.Path == "/drop" {
			dropped.Add(1)
			panic(http.ErrAbortHandler)
		}
	}))
	defer server.Close()
	client := openClient(t, Config{URL: server.URL, Attempts: 1}, 1, nil)
	for _, body := range []string{"", "data"} {
		for _, path := range []string{"/ok", "/drop"} {
			response, err := client.Do(t.Context(), &Request{Method: http.MethodPost, Path: path, Body: []byte(body)}, "key")
			if err != nil || (response.Error == "") != (path == "/ok") {
				t.Errorf("%s: got %+v and %v", path, response, err)
			}
		}
	}
	if n := dropped.Load(); n != 2 {
		t.Errorf("two requests were sent %d times", n)
	}
}

func TestSecretsInAURLAreEncodedForTheirPosition(t *testing.T) {
	values := map[string]string{"key": "a+b/c=&d#e?f %\n", "base": "https://api.test/v1?a=b%20c\n", "host": "api.test:8443", "query": "a=1&b=%2B"}
	for template, want := range map[string]string{
		"https://api.test/?key=${secret:n/key}&x=1":  "https://api.test/?key=a%2Bb%2Fc%3D%26d%23e%3Ff%20%25&x=1",
		"https://${secret:n/host}/${secret:n/key}/x": "https://api.test:8443/a+b/c=&d%23e%3Ff%20%25/x",
		"${secret:n/base}&h=${secret:n/host}":        "https://api.test/v1?a=b%20c&h=api.test%3A8443",
		"https://api.test/?x=1&${secret:n/query}":    "https://api.test/?x=1&a=1&b=%2B",
	} {
		if got, err := expandURL(template, func(_, name string) (string, error) { return values[name], nil }); err != nil || got != want {
			t.Errorf("%s: got %s and %v, want %s", template, got, err, want)
		}
	}
}

func TestRetryAfterDelaysOtherRequests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		client, start := openClient(t, Config{URL: "http://api.test", Attempts: 1}, 1, nil), time.Now()
		client.current.Load().http.Transport = inProcess(func(w http.ResponseWriter, _ *http.Request) {
			if time.Since(start) < 3*time.Second {
				w.Header().Set("Retry-After", "3")
				w.WriteHeader(http.StatusTooManyRequests)
			}
		})
		for _, want := range []int{http.StatusTooManyRequests, http.StatusOK} {
			if response, err := client.Do(t.Context(), get("/x"), "key"); err != nil || response.Status != want {
				t.Errorf("got %+v, %v; want status %d", response, err, want)
			}
		}
	})
}
