package server

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/protobuf/encoding/protojson"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/auth"
	"github.com/weirstream/weir/platform/protocol/signin"
	"github.com/weirstream/weir/platform/protocol/signin/signintest"
)

const pageOrigin = "https://app.example.com"

// secured is a server with authentication and a topic named events.
type secured struct {
	*application
	admin    string
	provider *signintest.Provider
	ahead    atomic.Int64 // the offset of the server's clock
}

func startSecured(t *testing.T) *secured {
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Minute) // thousands of sequential calls compete with all parallel tests
	t.Cleanup(cancel)
	s := &secured{application: &application{t: t, ctx: ctx, dir: t.TempDir()}, provider: signintest.New(t, nil)}
	var err error
	s.process, err = launch(ctx, Options{
		DataDir: s.dir, Listen: "127.0.0.1:0", Postgres: "127.0.0.1:0", LogBytes: 1 << 30, Auth: auth.ModeOn, CORSOrigins: []string{pageOrigin},
		SignIn: signin.Options{Issuer: s.provider.URL, ClientID: "weir", Roles: []string{"*=read"}},
		Clock:  func() time.Time { return time.Now().Add(time.Duration(s.ahead.Load())) },
	})
	s.check(err)
	t.Cleanup(func() { s.check(s.Close()) })
	admin, err := os.ReadFile(filepath.Join(s.dir, firstTokenFile))
	s.check(err)
	s.admin = strings.TrimSpace(string(admin))
	s.manage("TopicService/CreateTopic", `{"name":"events","partitions":2}`)
	return s
}

func (s *secured) send(token, line, body string, headers ...string) (int, string) {
	s.t.Helper()
	if token != "" {
		headers = append(headers, "Authorization", "Bearer "+token)
	}
	response := s.open(line, body, append(headers, "Content-Type", "application/json")...)
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	s.check(err)
	return response.StatusCode, string(text)
}

func (s *secured) expect(status int, token, line, body string, headers ...string) string {
	s.t.Helper()
	got, text := s.send(token, line, body, headers...)
	if got != status {
		s.t.Errorf("%s %s: got %d %s, want %d", line, body, got, text, status)
	}
	return text
}

func (s *secured) manage(procedure, body string) string {
	s.t.Helper()
	status, text := s.send(s.admin, "POST /weir.v1."+procedure, body)
	if status != 200 {
		s.t.Fatalf("%s: %s", procedure, text)
	}
	return text
}

func (s *secured) token(scope *weirv1.TokenScope) *weirv1.CreateTokenResponse {
	out := &weirv1.CreateTokenResponse{}
	s.check(protojson.Unmarshal([]byte(s.manage("TokenService/CreateToken", `{"role":"app","scope":`+protojson.Format(scope)+`}`)), out))
	return out
}

func (s *secured) session(parent, body string) string {
	s.t.Helper()
	return s.tokenIn(s.expect(200, parent, "POST /v1/sessions", body))
}

func (s *secured) tokenIn(response string) string {
	var out struct{ Token string }
	s.check(json.Unmarshal([]byte(response), &out))
	return out.Token
}

func (s *secured) deploy(statements string, backfill bool) {
	s.t.Helper()
	file := "SET 'pipeline.name' = 'p'; SET 'execution.checkpointing.interval' = '50 ms';" +
		"CREATE TABLE events (k STRING, id BIGINT) WITH ('connector' = 'topic', 'topic' = 'events', 'format' = 'json');" + statements
	s.manage("PipelineService/ApplyPipeline", fmt.Sprintf(`{"file":%q,"backfill":%t}`, file, backfill))
}

func (s *secured) publish(rows ...string) {
	for _, row := range rows {
		s.expect(200, s.admin, "POST /v1/topics/events?key=ordered", row)
	}
}

func (s *secured) follow(token, path, cursor string) *subscriber {
	response := s.open("GET /v1/views/"+path, "", "Accept", "text/event-stream", "Authorization", "Bearer "+token, "Last-Event-ID", cursor) //nolint:bodyclose // in the cleanup
	s.t.Cleanup(func() { _ = response.Body.Close() })
	return &subscriber{app: s.application, path: path, lines: bufio.NewScanner(response.Body)}
}

// awaitError reads a subscription to its end, which must come without further rows.
func (s *subscriber) awaitError(message string) {
	s.app.t.Helper()
	var rest string
	for s.lines.Scan() {
		rest += s.lines.Text()
	}
	if !strings.Contains(rest, message) || strings.Contains(rest, `"row"`) {
		s.app.t.Errorf("%s ends with %s, want %q", s.path, rest, message)
	}
}

func (s *secured) expectRows(token, path string, rows ...string) {
	s.t.Helper()
	want := `{"rows":[` + strings.Join(rows, ",") + `]`
	if got := s.expect(200, token, "GET /v1/views/"+path, ""); !strings.HasPrefix(got, want) {
		s.t.Errorf("%s: got %s, want %s", path, got, want)
	}
}

const (
	pairsView        = "CREATE MATERIALIZED VIEW pairs AS SELECT k, id FROM events GROUP BY k, id HAVING COUNT(*) = 1;"
	ann1, ann2, ann3 = `{"k":"ann","id":1}`, `{"k":"ann","id":2}`, `{"k":"ann","id":3}`
	anna1, anna2     = `{"k":"anna","id":1}`, `{"k":"anna","id":2}`
)

func TestSessionsReadOnlyTheirOwnRows(t *testing.T) {
	t.Parallel()
	s := startSecured(t)
	s.deploy(pairsView+"CREATE MATERIALIZED VIEW users AS SELECT k FROM events GROUP BY k;"+
		"CREATE MATERIALIZED VIEW ids AS SELECT id FROM events GROUP BY id; CREATE MATERIALIZED VIEW keyless AS SELECT k, id FROM events;", false)
	created := s.token(&weirv1.TokenScope{Read: []string{"pairs", "users", "ids", "keyless"}})
	app := created.GetBearer()
	ann := s.session(app, `{"bind":{"k":"ann"}}`)
	s.publish(ann2, anna1, ann1)
	all := s.follow(app, "pairs/changes", "")
	all.await(1, ann1, ann2, anna1)

	s.expectRows(app, "pairs/rows?prefix=anna", anna1)
	s.expectRows(app, "pairs/rows?prefix=an")
	s.expectRows(ann, "pairs/rows", ann1, ann2)
	s.expectRows(ann, "pairs/rows?prefix=ann", ann1, ann2)
	s.expectRows(ann, "pairs/rows?key=ann,2", ann2)
	s.expectRows(ann, "pairs/rows?prefix="+url.QueryEscape(`["ann",1]`), ann1)
	s.expectRows(ann, "users/rows", `{"k":"ann"}`)
	narrow := s.session(app, `{"bind":{"id":2,"k":"ann"}}`)
	s.expectRows(narrow, "pairs/rows", ann2)
	for _, operation := range []string{"rows", "changes"} {
		for _, path := range []string{"pairs/%s?prefix=anna", "pairs/%s?key=ann,1&key=anna,1", "users/%s?key=anna", "users/%s?prefix=anna", "ids/%s", "keyless/%s"} {
			s.expect(403, ann, "GET /v1/views/"+fmt.Sprintf(path, operation), "")
		}
		s.expect(403, narrow, "GET /v1/views/pairs/"+operation+"?prefix=ann", "")
		for _, query := range []string{"prefix=", "prefix=[]", "prefix=[1,2,3]", "prefix=ann&key=ann,1"} {
			s.expect(400, app, "GET /v1/views/pairs/"+operation+"?"+query, "")
		}
	}
	s.expect(403, ann, "POST /weir.v1.QueryService/LookupView", `{"view":"pairs","prefix":"anna"}`)
	for _, body := range []string{`{}`, `{"bind":{"k":null}}`, `{"bind":{"k":""}}`, `{"bind":{"k":1},"view":"a"}`, `{"bind":{"k":1},"views":[]}`, `{"bind":{"k":1},"ttl_seconds":86401}`} {
		s.expect(400, app, "POST /v1/sessions", body)
	}

	own := s.follow(ann, "pairs/changes", all.lastID) // the cursor of other rows starts a snapshot
	own.await(1, ann1, ann2)
	s.publish(anna2, ann1, ann3)
	own.await(1, ann2, ann3)
	renewed := s.follow(s.session(app, `{"bind":{"k":"ann"}}`), "pairs/changes", own.lastID)
	renewed.await(0)
	s.manage("TokenService/RevokeToken", `{"id":"`+created.GetToken().GetId()+`"}`)
	s.publish(ann2)
	renewed.awaitError("was revoked")
	s.expect(401, ann, "GET /v1/views/pairs/rows", "")
}

func TestSessionsEndWhenTheyExpireOrTheKeyChanges(t *testing.T) {
	t.Parallel()
	s := startSecured(t)
	s.deploy(pairsView, false)
	app := s.token(&weirv1.TokenScope{Read: []string{"pairs"}}).GetBearer()
	s.ahead.Store(int64(-time.Hour))
	short := s.follow(s.session(app, `{"bind":{"k":"ann"}}`), "pairs/changes", "")
	short.await(1)
	s.ahead.Store(0)
	s.publish(ann1)
	short.awaitError("has expired")

	own := s.follow(s.session(app, `{"bind":{"k":"ann"}}`), "pairs/changes", "")
	own.await(1, ann1)
	s.deploy("CREATE MATERIALIZED VIEW pairs AS SELECT LOWER(k) AS other, id FROM events GROUP BY LOWER(k), id;", true)
	own.awaitError("is bound to the columns")
}

func TestSessionsFromIDTokens(t *testing.T) {
	t.Parallel()
	s := startSecured(t)
	s.deploy(pairsView, false)
	s.publish(anna1, ann1)
	scope := &weirv1.TokenScope{Read: []string{"pairs"}, Oidc: &weirv1.TokenOIDC{Issuer: s.provider.URL, Audience: "shop", Claims: map[string]string{"k": "email"}}}
	line := "POST /v1/sessions/oidc/" + s.token(scope).GetToken().GetId()
	exchange := func(status int, p *signintest.Provider, claim string, value any) string {
		claims := map[string]any{"aud": "shop", "email": "ann", "email_verified": true}
		claims[claim] = value
		return s.expect(status, "", line, `{"id_token":"`+p.IDToken(claims)+`"}`)
	}
	s.follow(s.tokenIn(exchange(200, s.provider, "sub", "anna")), "pairs/changes", "").await(1, ann1)
	exchange(401, s.provider, "aud", "weir")
	exchange(401, s.provider, "exp", 1)
	exchange(401, signintest.New(t, nil), "iss", s.provider.URL)
	exchange(403, s.provider, "email_verified", false)
	exchange(400, s.provider, "email", nil)

	var tenant struct{ Bearer string }
	s.check(json.Unmarshal([]byte(s.manage("TokenService/CreateToken", `{"role":"admin","namespace":"default"}`)), &tenant))
	const create = "POST /weir.v1.TokenService/CreateToken"
	s.expect(403, tenant.Bearer, create, `{"role":"app","namespace":"default","scope":`+protojson.Format(scope)+`}`)
	for _, body := range []string{`{"role":"app"}`, `{"role":"app","scope":{}}`, `{"role":"deploy","scope":{"read":["a"]}}`, `{"role":"app","scope":{"read":["*"]}}`} {
		s.expect(400, s.admin, create, body)
	}
}
