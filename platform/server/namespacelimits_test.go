package server

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/api/weir/v1/weirv1connect"
	"github.com/weirstream/weir/platform/base/auth"
	"github.com/weirstream/weir/raftmeta/catalog"
)

func limitDefaultNamespace(t *testing.T, s *process, limits *weirv1.NamespaceLimits) *weirv1.Namespace {
	t.Helper()
	r, err := weirv1connect.NewSystemServiceClient(http.DefaultClient, s.URL()).SetNamespaceLimits(t.Context(), connect.NewRequest(&weirv1.SetNamespaceLimitsRequest{Name: "default", Limits: limits}))
	if err != nil {
		t.Fatal(err)
	}
	return r.Msg.GetNamespace()
}

func TestAReadTokenSendsRequestsOnlyIfTheNamespaceAllowsIt(t *testing.T) {
	t.Parallel()
	var requests atomic.Int64
	api := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		requests.Add(1)
		http.Error(w, "{}", http.StatusBadRequest)
	}))
	defer api.Close()
	s := launchForTest(t, Options{})
	run := func(role catalog.Role, sql string) error {
		ctx := auth.With(t.Context(), auth.Principal{ID: "id", Role: role, Namespace: "default"})
		return s.controller().services.queries.Run(ctx, &weirv1.RunQueryRequest{Sql: strings.ReplaceAll(sql, "URL", api.URL), Follow: strings.Contains(sql, "'http'")}, func(r *weirv1.RunQueryResponse) error {
			if r.GetReason() != "" {
				return errors.New(r.GetReason())
			}
			return nil
		})
	}
	const rows = "CREATE TABLE t (s STRING) WITH ('connector' = 'datagen', 'number-of-rows' = '1');"
	queries := []string{
		rows + "CREATE MODEL m INPUT (s STRING) OUTPUT (label STRING) WITH ('provider' = 'openai', 'endpoint' = 'URL/chat/completions', 'model' = 'm');" +
			"SELECT label FROM ML_PREDICT(TABLE t, MODEL m, DESCRIPTOR(s))",
		"CREATE TABLE h (s STRING) WITH ('connector' = 'http', 'url' = 'URL'); SELECT s FROM h",
		"CREATE TABLE e (s STRING, PRIMARY KEY (s) NOT ENFORCED) WITH ('connector' = 'elasticsearch-7', 'hosts' = 'URL', 'index' = 'i'); SELECT s FROM e",
	}
	expect := func(role catalog.Role, sends bool) {
		t.Helper()
		for _, sql := range queries {
			before := requests.Load()
			if err := run(role, sql); (requests.Load() > before) != sends || !sends && !strings.Contains(fmt.Sprint(err), "read ") {
				t.Errorf("role %s: %d requests and the error %v for %s", role, requests.Load()-before, err, sql)
			}
		}
	}
	expect(catalog.RoleRead, false)
	expect(catalog.RoleDeploy, true)
	if err := run(catalog.RoleRead, rows+"SELECT s FROM t"); err != nil {
		t.Errorf("a table without requests: %v", err)
	}
	limitDefaultNamespace(t, s, &weirv1.NamespaceLimits{ReadTokenRequests: new("allow")})
	expect(catalog.RoleRead, true)
}

func TestTopicsHaveSizesAndAQuota(t *testing.T) {
	t.Parallel()
	s := launchForTest(t, Options{})
	topics := weirv1connect.NewTopicServiceClient(http.DefaultClient, s.URL())
	limitDefaultNamespace(t, s, &weirv1.NamespaceLimits{TopicBytes: new(uint64(8 << 20))})
	for _, name := range []string{"a", "b"} {
		if _, err := topics.CreateTopic(t.Context(), connect.NewRequest(&weirv1.CreateTopicRequest{Name: name, Streams: 2, MaxBytes: 4 << 20})); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := topics.CreateTopic(t.Context(), connect.NewRequest(&weirv1.CreateTopicRequest{Name: "c", MaxBytes: 1})); connect.CodeOf(err) != connect.CodeResourceExhausted {
		t.Errorf("a topic above the quota: %v", err)
	}
	if used := limitDefaultNamespace(t, s, nil).GetUsed().GetTopicBytes(); used != 8<<20 {
		t.Errorf("the namespace uses %d bytes of its quota", used)
	}
	if _, err := topics.Publish(t.Context(), connect.NewRequest(&weirv1.PublishRequest{Topic: "a", Records: []*weirv1.Record{{Value: []byte("1")}}})); err != nil {
		t.Fatal(err)
	}
	info, err := topics.GetTopic(t.Context(), connect.NewRequest(&weirv1.GetTopicRequest{Name: "a"}))
	list, listErr := topics.ListTopics(t.Context(), connect.NewRequest(&weirv1.ListTopicsRequest{Sizes: true}))
	if err := errors.Join(err, listErr); err != nil {
		t.Fatal(err)
	}
	if a, b := list.Msg.GetTopics()[0], list.Msg.GetTopics()[1]; a.GetBytes() == 0 || a.GetBytes() != info.Msg.GetBytes() || b.Bytes == nil || b.GetBytes() != 0 {
		t.Errorf("topic a has %d bytes and b is empty, but the list is %v", info.Msg.GetBytes(), list.Msg)
	}
}
