package rpc

import (
	"net/http"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/api/weir/v1/weirv1connect"
	"github.com/weirstream/weir/platform/base/auth"
)

// applicationRoutes lists the plain HTTP routes that applications can use, by pattern. All others are closed to them.
var applicationRoutes = map[string]func(auth.Principal, *http.Request) error{
	"POST /v1/topics/{topic}":                    permitTopic,
	"POST /v1/topics/{topic}/batch":              permitTopic,
	"GET /v1/views/{view}/rows":                  permitView,
	"GET /v1/views/{view}/changes":               permitView,
	"PUT /v1/functions/{ns}/{name}/{id...}":      permitFunction,
	"POST /v1/functions/{ns}/{name}/{id...}":     permitFunction,
	"GET /v1/workflows/{ns}/{name}/{id}":         permitFunction,
	"POST /v1/workflows/{ns}/{name}/{id}/start":  permitFunction,
	"POST /v1/workflows/{ns}/{name}/{id}/signal": permitFunction,
	"POST /v1/sessions":                          permitSession,
}

func permitTopic(p auth.Principal, r *http.Request) error {
	return p.Permit(auth.Publish, r.PathValue("topic"))
}

func permitView(p auth.Principal, r *http.Request) error {
	return p.Permit(auth.Read, r.PathValue("view"))
}

func permitFunction(p auth.Principal, r *http.Request) error {
	return p.Permit(auth.Call, r.PathValue("ns")+"/"+r.PathValue("name"))
}

func permitSession(p auth.Principal, _ *http.Request) error {
	if p.Binding() != nil {
		return p.OutOfScope("create a session")
	}
	return nil
}

// applicationProcedures lists the procedures that applications can call. All others are closed to them.
var applicationProcedures = map[string]func(auth.Principal, any) error{
	weirv1connect.TopicServiceGetTopicProcedure:          permitField(auth.Publish, (*weirv1.GetTopicRequest).GetName), // publishers partition their frames
	weirv1connect.TopicServicePublishProcedure:           permitField(auth.Publish, (*weirv1.PublishRequest).GetTopic),
	weirv1connect.TopicServicePublishFramesProcedure:     permitField(auth.Publish, (*weirv1.PublishFramesRequest).GetTopic),
	weirv1connect.QueryServiceLookupViewProcedure:        permitField(auth.Read, (*weirv1.LookupViewRequest).GetView),
	weirv1connect.QueryServiceSubscribeViewProcedure:     permitField(auth.Read, (*weirv1.SubscribeViewRequest).GetView),
	weirv1connect.FunctionServiceSendProcedure:           permitSend,
	weirv1connect.FunctionServiceCallProcedure:           permitField(auth.Call, recipientType),
	weirv1connect.FunctionServiceStartWorkflowProcedure:  permitField(auth.Call, recipientType),
	weirv1connect.FunctionServiceSignalWorkflowProcedure: permitField(auth.Call, recipientType),
	weirv1connect.FunctionServiceGetWorkflowProcedure:    permitField(auth.Call, (*weirv1.GetWorkflowRequest).GetType),
}

func permitField[M any](action auth.Action, name func(M) string) func(auth.Principal, any) error {
	return func(p auth.Principal, request any) error { return p.Permit(action, name(request.(M))) }
}

type functionRequest interface {
	GetMessage() *weirv1.FunctionMessage
}

func recipientType(r functionRequest) string { return r.GetMessage().GetType() }

func permitSend(p auth.Principal, request any) error {
	for _, m := range request.(*weirv1.SendRequest).GetMessages() {
		if err := p.Permit(auth.Call, m.GetType()); err != nil {
			return err
		}
	}
	return nil
}

// servesApplications reports whether a request reaches a handler that checks the scopes of applications. It consults the
// router, because a decoded path does not identify the route.
func (m *Router) servesApplications(r *http.Request) bool {
	_, pattern := m.mux.Handler(r)
	return applicationRoutes[pattern] != nil || applicationProcedures[r.URL.EscapedPath()] != nil
}
