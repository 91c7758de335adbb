package server

import (
	"bytes"
	"compress/gzip"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"

	"github.com/weirstream/weir/platform/base/auth"
	"github.com/weirstream/weir/platform/tools/cli"
)

func TestOnlyAdminsProfileControllersAndWorkers(t *testing.T) {
	t.Parallel()
	dir, admin, token := t.TempDir(), auth.NewToken().Reveal(), auth.NewToken().Reveal()
	tokens := filepath.Join(dir, "tokens")
	if err := os.WriteFile(tokens, []byte("admin "+admin+"\nworker "+token+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	a := startWithStore(t, t.TempDir(), Options{Auth: auth.ModeOn, FirstTokens: tokens})
	worker := startWithStore(t, t.TempDir(), Options{Roles: []Role{RoleWorker}, Join: []string{a.URL()}, WorkerID: "w1", Token: token})
	const command = "debug profile --duration 1s --dir "
	for _, process := range []string{"", "node-1", "w1"} {
		out := filepath.Join(dir, "of-"+process)
		a.run(int(cli.ExitDenied), command+out+" --token "+token+" "+process)
		a.run(0, command+out+" --token "+admin+" "+process)
		for file, sampleType := range map[string]string{"cpu.pprof": "nanoseconds", "functions.pprof": "nanoseconds", "heap.pprof": "inuse_space", "goroutine.pprof": "goroutine"} {
			compressed, err := os.ReadFile(filepath.Join(out, file))
			a.check(err)
			r, err := gzip.NewReader(bytes.NewReader(compressed))
			a.check(err)
			if profile, err := io.ReadAll(r); err != nil || !bytes.Contains(profile, []byte(sampleType)) {
				t.Errorf("%s of %q has no samples of type %s: %v", file, process, sampleType, err)
			}
		}
	}
	a.run(int(cli.ExitUsage), "debug profile --duration 11m --token "+admin)
	a.run(int(cli.ExitNotFound), command+filepath.Join(dir, "none")+" --token "+admin+" w2")
	for _, c := range []struct {
		url, token string
		want       int
	}{
		{a.URL() + "/debug/pprof/", admin, http.StatusOK},
		{a.URL() + "/debug/pprof/heap", "", http.StatusUnauthorized},
		{a.URL() + "/debug/pprof/cmdline", admin, http.StatusNotFound},
		{a.URL() + "/debug/pprof/profile?seconds=601", admin, http.StatusBadRequest},
		{a.URL() + "/debug/pprof/..%2Flog?process=w1&lines=1", admin, http.StatusNotFound},
		{a.URL() + peerProfilePath + "heap", "", http.StatusForbidden},
		{worker.URL() + peerProfilePath + "heap", "", http.StatusForbidden},
		{worker.URL() + "/debug/pprof/heap", "", http.StatusNotFound},
	} {
		request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, c.url, nil)
		a.check(err)
		request.Header.Set("Authorization", auth.Bearer(c.token))
		response, err := http.DefaultClient.Do(request)
		a.check(err)
		if a.check(response.Body.Close()); response.StatusCode != c.want {
			t.Errorf("%s: status %d, want %d", c.url, response.StatusCode, c.want)
		}
	}
}

func TestProfileLinksKeepTheProcess(t *testing.T) {
	index := httptest.NewRecorder()
	writeProfile(index, httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/?process=w'<1", nil), noWorker{}.profileFunctions)
	if page := index.Body.Bytes(); !bytes.Contains(page, []byte("'heap?debug=1&amp;process=w%27%3C1'")) || bytes.Contains(page, []byte("cmdline")) {
		t.Errorf("got %s", page)
	}
}
