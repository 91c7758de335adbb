package endpoint

import (
	"errors"
	"net"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"
)

func TestRotatedSecretsApplyWithoutARestart(t *testing.T) {
	var stored, revoked, received atomic.Value
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if received.Store(r.Header.Get("Authorization")); received.Load() == revoked.Load() {
			w.WriteHeader(http.StatusUnauthorized)
		}
	}))
	defer server.Close()
	stored.Store("first")
	env := Env{Dial: new(net.Dialer).DialContext, Secret: func(string, string) (string, error) {
		if value := stored.Load().(string); value != "" {
			return value, nil
		}
		return "", errors.New("no controller is available")
	}}
	client, err := Open("api", Config{URL: server.URL, Headers: map[string]string{"Authorization": "${secret:default/key}"}}, 1, env, func(string) {})
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	for _, c := range []struct {
		after                 time.Duration
		stored, revoked, want string
		status                int
	}{
		{minRefreshInterval, "second", "first", "second", http.StatusOK},
		{refreshInterval, "third", "first", "second", http.StatusOK}, // starts the refresh
		{0, "third", "first", "third", http.StatusOK},
		{refreshInterval, "", "third", "third", http.StatusUnauthorized},
	} {
		client.mu.Lock()
		client.readAt = client.readAt.Add(-c.after)
		stored.Store(c.stored)
		revoked.Store(c.revoked)
		client.mu.Unlock()
		if response, err := client.Do(t.Context(), get("/"), ""); err != nil || response.Status != c.status || received.Load() != c.want {
			t.Errorf("%+v: sent %v and got %+v, %v", c, received.Load(), response, err)
		}
	}
}
