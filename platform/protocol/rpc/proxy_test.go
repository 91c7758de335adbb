package rpc

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/weirstream/weir/platform/api/weir/v1/weirv1connect"
	"github.com/weirstream/weir/platform/base/rpcretry"
)

func TestOnlyIdempotentCallsAreRetriedWhenTheLeaderFails(t *testing.T) {
	for path, want := range map[string]int{
		weirv1connect.PipelineServiceApplyPipelineProcedure:  http.StatusOK,
		weirv1connect.PipelineServiceStopPipelineProcedure:   http.StatusOK,
		weirv1connect.PipelineServiceGetPipelineProcedure:    http.StatusOK,
		weirv1connect.PipelineServiceDeletePipelineProcedure: http.StatusServiceUnavailable,
		weirv1connect.TopicServicePublishProcedure:           http.StatusServiceUnavailable,
		weirv1connect.TopicServiceCreateTopicProcedure:       http.StatusServiceUnavailable,
	} {
		var asked atomic.Int32
		next := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { asked.Add(1) }))
		var leads atomic.Pointer[string]
		dies := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
			leads.Store(&next.URL)
			panic(http.ErrAbortHandler)
		}))
		leads.Store(&dies.URL)
		proxy := Proxy(&rpcretry.Transport{Next: http.DefaultTransport, Target: func() (string, error) { return *leads.Load(), nil }})
		answer := httptest.NewRecorder()
		call := httptest.NewRequestWithContext(t.Context(), http.MethodPost, path, strings.NewReader("{}"))
		call.Header.Set("Content-Type", "application/json")
		proxy.ServeHTTP(answer, call)
		if answer.Code != want || (asked.Load() == 1) != (want == http.StatusOK) {
			t.Errorf("%s: %d, the next leader was asked %d times; want %d", path, answer.Code, asked.Load(), want)
		}
		dies.Close()
		next.Close()
	}
}

func TestProxyExplainsAnUntrustedLeaderCertificate(t *testing.T) {
	leader := httptest.NewTLSServer(http.NotFoundHandler())
	defer leader.Close()
	proxy := Proxy(&rpcretry.Transport{Next: &http.Transport{}, Target: func() (string, error) { return leader.URL, nil }})
	response := httptest.NewRecorder()
	request := httptest.NewRequestWithContext(t.Context(), http.MethodPost, weirv1connect.TopicServiceCreateTopicProcedure, strings.NewReader("{}"))
	request.Header.Set("Content-Type", "application/json")
	proxy.ServeHTTP(response, request)
	if got := response.Body.String(); !strings.Contains(got, "cannot forward the request to the leader") || !strings.Contains(got, "unknown authority") {
		t.Errorf("got %s", got)
	}
}
