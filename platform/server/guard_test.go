package server

import (
	"cmp"
	"io"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/auth"
	"github.com/weirstream/weir/platform/base/auth/localuser"
	"github.com/weirstream/weir/platform/base/auth/localuser/otheruser"
)

// caller sends requests over the connections of one user.
type caller struct {
	t      *testing.T
	client *http.Client
}

func newCaller(t *testing.T, d *net.Dialer) caller {
	c := caller{t, &http.Client{Transport: &http.Transport{DialContext: d.DialContext}}}
	t.Cleanup(c.client.CloseIdleConnections)
	return c
}

// send sends "METHOD path". Headers are names and values in turn.
func (c caller) send(s *process, line, body string, headers ...string) (int, string) {
	c.t.Helper()
	method, path, _ := strings.Cut(line, " ")
	r, err := http.NewRequestWithContext(c.t.Context(), method, s.URL()+path, strings.NewReader(body))
	if err != nil {
		c.t.Fatal(err)
	}
	r.Header.Set("Content-Type", "application/json")
	for pair := range slices.Chunk(headers, 2) {
		r.Header.Set(pair[0], pair[1])
	}
	r.Host = cmp.Or(r.Header.Get("Host"), r.Host)
	response, err := c.client.Do(r)
	if err != nil {
		c.t.Fatal(err)
	}
	defer response.Body.Close()
	text, _ := io.ReadAll(response.Body)
	return response.StatusCode, string(text)
}

func (c caller) expect(want int, s *process, line string, headers ...string) {
	c.t.Helper()
	if got, text := c.send(s, line, "{}", headers...); got != want {
		c.t.Errorf("%v: %s with %q: got %d %.200s, want %d", s.options.Roles, line, headers, got, text, want)
	}
}

// createToken returns a token. The headers authorize the request.
func (c caller) createToken(s *process, request string, headers ...string) string {
	c.t.Helper()
	_, text := c.send(s, "POST /weir.v1.TokenService/CreateToken", request, headers...)
	var response weirv1.CreateTokenResponse
	if err := protojson.Unmarshal([]byte(text), &response); err != nil {
		c.t.Fatal(text)
	}
	return response.GetBearer()
}

// startRoles starts a server with all roles, and a gateway and a worker that join it.
func startRoles(t *testing.T, o Options) (server, gateway, worker *process) {
	server = launchForTest(t, o)
	join := func(role Role) *process {
		return launchForTest(t, Options{Roles: []Role{role}, Join: []string{server.URL()}, WorkerID: "joined", Auth: o.Auth})
	}
	return server, join(RoleGateway), join(RoleWorker)
}

// requestLines returns a request for every route and procedure of the processes, and whether it is public.
func requestLines(t *testing.T, processes ...*process) map[string]bool {
	lines := map[string]bool{}
	for _, s := range processes {
		for _, pattern := range s.routePatterns() {
			line := wildcard.ReplaceAllString(strings.TrimSuffix(pattern, "{$}"), "x")
			public := slices.Contains(routeScopes["public"], pattern) || strings.Contains(pattern, "{token}")
			if pattern == "/" { // it leads to the other routes
				lines["GET /unknown"] = false
				continue
			}
			if !strings.HasPrefix(pattern, "/") {
				lines[line] = public
				continue
			}
			service, err := protoregistry.GlobalFiles.FindDescriptorByName(protoreflect.FullName(strings.Trim(pattern, "/")))
			if err != nil { // reflection
				lines["POST "+pattern+"ServerReflectionInfo"] = public
				continue
			}
			methods := service.(protoreflect.ServiceDescriptor).Methods()
			for i := range methods.Len() {
				lines["POST "+pattern+string(methods.Get(i).Name())] = public
			}
		}
	}
	return lines
}

const listTopics = "POST /weir.v1.TopicService/ListTopics"

func TestEveryRouteRejectsOtherSites(t *testing.T) {
	t.Parallel()
	for _, mode := range []auth.Mode{auth.ModeAuto, auth.ModeOff} {
		server, gateway, worker := startRoles(t, Options{Auth: mode})
		browser := newCaller(t, new(net.Dialer))
		for _, s := range []*process{server, gateway, worker} {
			for line := range requestLines(t, server, s) {
				browser.expect(403, s, line, "Origin", "https://pages.example", "Sec-Fetch-Site", "cross-site")
				browser.expect(403, s, line, "Origin", "http://localhost:1")
				browser.expect(403, s, line, "Sec-Fetch-Site", "same-site", "Sec-Fetch-Dest", "script")
				if !strings.Contains(line, auth.WebhooksPath) {
					browser.expect(403, s, line, "Host", "pages.example:7070")
				}
			}
			for _, name := range []string{"localhost.pages.example", "10.0.0.7:7070", "127.0.0.1.pages.example"} {
				browser.expect(403, s, "GET /metrics", "Host", name, "X-Forwarded-Host", "localhost")
			}
			if status, _ := browser.send(s, "GET /metrics", "", "Host", "pages.example", "Authorization", "Bearer x"); status != 401 && status != 403 {
				t.Errorf("%v: a foreign host name with an invalid token gets %d", s.options.Roles, status)
			}
			for _, name := range []string{"localhost:7070", "LOCALHOST", "[::1]:7070", "weir.localhost"} {
				browser.expect(200, s, "GET /metrics", "Host", name)
			}
		}
		for _, s := range []*process{server, gateway} {
			browser.expect(200, s, listTopics, "Origin", s.URL(), "Sec-Fetch-Site", "same-origin")
			browser.expect(200, s, listTopics, "Origin", s.URL())
			browser.expect(200, s, "GET /console/", "Sec-Fetch-Site", "cross-site", "Sec-Fetch-Dest", "document")
			browser.expect(403, s, "POST /v1/topics/x", "Sec-Fetch-Site", "cross-site", "Sec-Fetch-Dest", "document")
			browser.expect(401, s, "POST /v1/webhooks/x", "Host", "tunnel.example")
		}
	}
}

func TestEveryRouteRequiresATokenFromOtherUsers(t *testing.T) {
	t.Parallel()
	owner, other := newCaller(t, new(net.Dialer)), newCaller(t, otheruser.Dialer(t))
	server, gateway, worker := startRoles(t, Options{})
	reader := auth.Bearer(owner.createToken(server, `{"role":"read"}`))
	for s, lines := range map[*process]map[string]bool{server: requestLines(t, server), gateway: requestLines(t, server, gateway), worker: requestLines(t, worker)} {
		for line, public := range lines {
			if public {
				continue
			}
			for _, claim := range [][]string{nil, {"Weir-Forwarded", "1"}, {"Connection", "Weir-Forwarded"}} {
				// A gateway does not forward a request twice.
				if status, text := other.send(s, line, "{}", claim...); status != 401 && status != 403 && (status != 503 || s != gateway || claim == nil) {
					t.Errorf("%v: %s with %q: %d %.200s", s.options.Roles, line, claim, status, text)
				}
			}
		}
		owner.expect(200, s, "GET /metrics")
		other.expect(200, s, "GET /readyz")
		other.expect(200, s, "GET /metrics", "Authorization", reader)
	}
	for _, s := range []*process{server, gateway} {
		address, _ := url.Parse(s.URL())
		local, _ := localuser.FindToken(address)
		owner.expect(200, s, "POST /weir.v1.TokenService/ListTokens", "Authorization", "Bearer of another cluster")
		other.expect(200, s, "POST /weir.v1.TokenService/ListTokens", "Authorization", auth.Bearer(local))
		other.expect(403, s, "POST /weir.v1.TokenService/ListTokens", "Authorization", reader)
		other.expect(200, s, listTopics, "Authorization", reader)
	}
	owner.expect(200, server, listTopics, "Host", "host.docker.internal", "Authorization", reader)

	// A gateway admits nobody that the controller would reject.
	for _, mode := range []auth.Mode{auth.ModeOn, auth.ModeOff} {
		other.expect(401, launchForTest(t, Options{Roles: []Role{RoleGateway}, Join: []string{server.URL()}, Auth: mode}), listTopics)
	}
	other.expect(200, launchForTest(t, Options{Auth: auth.ModeOff}), listTopics)
}

func TestPostgresPortRequiresATokenFromOtherUsers(t *testing.T) {
	t.Parallel()
	other, own := otheruser.Dialer(t), new(net.Dialer)
	s := launchForTest(t, Options{Postgres: "127.0.0.1:0"})
	for _, c := range []struct {
		dialer   *net.Dialer
		password string
		admitted bool
	}{
		{own, "", true}, {own, "anything", true}, {other, "", false}, {other, "anything", false},
		{other, s.localToken, true}, {other, newCaller(t, own).createToken(s, `{"role":"read"}`), true},
	} {
		config, err := pgconn.ParseConfig("postgres://app:" + c.password + "@" + s.PostgresAddress() + "/default?sslmode=disable")
		if err != nil {
			t.Fatal(err)
		}
		config.DialFunc = c.dialer.DialContext
		conn, err := pgconn.ConnectConfig(t.Context(), config)
		if err == nil {
			conn.Close(t.Context())
		}
		if (err == nil) != c.admitted {
			t.Errorf("owner %t with password %.12q: %v", c.dialer == own, c.password, err)
		}
	}
}

// routePatterns returns the routes of the port, and those of a controller's API.
func (p *process) routePatterns() []string {
	if c, ok := p.role.(*controllerRole); ok {
		return slices.Concat(p.portRoutes.Patterns, c.apiRoutes.Patterns)
	}
	return p.portRoutes.Patterns
}
