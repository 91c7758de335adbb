package provision

import (
	"encoding/json"
	"errors"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"
)

type marathonApp struct {
	ID        string            `json:"id"`
	Instances int               `json:"instances"`
	Env       map[string]string `json:"env"`
}

// marathonMock implements /v2/apps. Its deployments never finish.
type marathonMock struct {
	sync.Mutex
	apps map[string]marathonApp
}

func (m *marathonMock) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	m.Lock()
	defer m.Unlock()
	var app marathonApp
	switch id := strings.TrimPrefix(r.URL.Path, "/v2/apps"); {
	case r.Header.Get("Authorization") != "token=5ecret":
		w.WriteHeader(http.StatusUnauthorized)
	case r.Method == http.MethodGet && id == "":
		json.NewEncoder(w).Encode(map[string]any{"apps": slices.Collect(maps.Values(m.apps))})
	case r.Method == http.MethodPost && id == "" && json.NewDecoder(r.Body).Decode(&app) == nil:
		m.apps[app.ID] = app
		w.WriteHeader(http.StatusCreated)
	case r.Method != http.MethodDelete || m.apps[id].ID == "":
		w.WriteHeader(http.StatusNotFound)
	case r.FormValue("force") != "true":
		w.WriteHeader(http.StatusConflict)
	default:
		delete(m.apps, id)
	}
}

func TestMarathonExample(t *testing.T) {
	if _, err := exec.LookPath("python3"); err != nil && os.Getenv("CI") == "" {
		t.Skip("Python is missing")
	}
	const example, first, second, foreign = "../../../examples/17-provisioning/marathon", "weir-aaaaaaaaaaaa", "weir-bbbbbbbbbbbb", "/weir/workers2/weir-cccccccccccc"
	mock := &marathonMock{apps: map[string]marathonApp{foreign: {ID: foreign}}}
	server := httptest.NewServer(mock)
	defer server.Close()
	t.Setenv("MARATHON_AUTHORIZATION", "token=5ecret")
	t.Setenv("WEIR_TOKEN", "admin")
	t.Setenv("WORKER_TOKEN", "worker")
	ctx, c := t.Context(), &Command{Script: []string{example + ".py", server.URL, example + ".json"}, Slots: 2, Stderr: t.Output()}
	if err := errors.Join(c.Start(ctx, first), c.Start(ctx, second), c.Stop(ctx, first), c.Stop(ctx, first)); err != nil {
		t.Fatal(err)
	}
	if ids, err := c.List(ctx); err != nil || !slices.Equal(ids, []string{second}) {
		t.Errorf("got %v, %v; want %s", ids, err, second)
	}
	t.Setenv("MARATHON_AUTHORIZATION", "")
	if ids, err := c.List(ctx); err == nil {
		t.Errorf("a rejected request returned the list %v", ids)
	}
	mock.Lock()
	defer mock.Unlock()
	if app := mock.apps["/weir/workers/"+second]; app.Instances != 1 || app.Env["WEIR_TOKEN"] != "worker" || app.Env["WORKER_ID"] != second || app.Env["WORKER_SLOTS"] != "2" {
		t.Errorf("the application is %+v", app)
	}
}
