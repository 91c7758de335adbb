package rpc

import (
	"fmt"
	"net/http"

	"github.com/weirstream/weir/platform/api/weir/v1/weirv1connect"
	"github.com/weirstream/weir/platform/base/auth"
	"github.com/weirstream/weir/platform/base/auth/secrets"
	"github.com/weirstream/weir/platform/base/auth/webhook"
	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// maxWebhookBytes is lower than MaxRequestBytes, because the body is read before the sender is authenticated.
const maxWebhookBytes = 4 << 20

func webhookKey(state *catalog.State, ring *secrets.Ring, namespace string, w *catalog.TokenWebhook) (webhook.Key, error) {
	secret, err := OpenSecret(state, ring, namespace, w.Secret)
	if err != nil {
		return webhook.Key{}, err
	}
	key, err := webhook.NewKey(w.Style, string(secret))
	if err != nil {
		return key, problem.Refuse(catalog.ErrInvalid, "%w", err)
	}
	return key, nil
}

// receiveWebhook publishes a signed request. It ignores the query string and record keys, which no signature covers.
func (h *httpAPI) receiveWebhook(w http.ResponseWriter, r *http.Request) {
	duplicate, err := h.storeWebhook(w, r)
	if err != nil {
		refusePage(w, err)
		return
	}
	writeJSON(w, fmt.Appendf(nil, "{\"stored\":1,\"duplicate\":%t}\n", duplicate))
}

func (h *httpAPI) storeWebhook(w http.ResponseWriter, r *http.Request) (duplicate bool, err error) {
	t, err := h.applicationToken(r.PathValue("token"))
	if err != nil || t.Scope.Webhook == nil {
		return false, h.Gate.reject(r.RemoteAddr, r.Pattern, errNoApplicationToken)
	}
	key, err := webhookKey(h.Node.View(), h.Secrets, t.Namespace, t.Scope.Webhook)
	if err != nil {
		return false, err
	}
	body, err := readBody(w, r, maxWebhookBytes)
	if err != nil {
		return false, err
	}
	id, err := key.Verify(r.Header, body, h.Gate.now())
	if err != nil {
		return false, h.Gate.reject(r.RemoteAddr, r.URL.Path, problem.Refuse(auth.ErrUnauthenticated, "%w", err))
	}
	if event, wrapped := key.Unwrap(body); wrapped {
		body = event
		r.Header.Set("Content-Type", "application/json")
	}
	topic := t.Scope.Publish[0]
	receipt, err := h.Topics.PublishOnce(r.Context(), t.Namespace, topic, requestRecord(r, nil, body), t.ID+"/"+id)
	if h.Audit != nil {
		e := entryOf(weirv1connect.TopicServicePublishProcedure, r.RemoteAddr, r.Header, auth.PrincipalOf(t), err)
		e.Namespace, e.Target, e.Remote = t.Namespace, topic, host(e.Remote)
		h.Audit.Gather(e)
	}
	return receipt.Duplicates > 0, err
}
