package e2e

import (
	"context"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/weirstream/weir/platform/base/testseed"
)

func TestAFullDiskGivesEveryPublisherTheSameError(t *testing.T) {
	const want, secret = "cannot store data: the server's disk is full", "a signing secret"
	dir := t.TempDir()
	data := Setup{Dir: dir}.DataDir()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	must(os.Mkdir(data, 0o700))
	if err := syscall.Mount("tmpfs", data, "tmpfs", 0, "size=256m,mode=700"); err != nil {
		t.Skipf("a small file system requires root: %v", err)
	}
	t.Cleanup(func() { unmount(t, data) })
	postgres, err := freeAddress()
	must(err)
	w, err := open(t.Context(), dir, "--postgres", postgres)
	must(err)
	t.Cleanup(func() {
		w.nc.Close()
		w.process.Kill()
		w.logOnFailure(t)
	})
	startFunctions(t, w, "functions", 1)
	w.topic(t, "events", 1)
	w.topic(t, "copies", 1)
	_, err = w.setup.Weir(t.Context(), strings.NewReader(secret), "secret", "set", "signing")
	must(err)
	_, err = w.setup.Weir(t.Context(), nil, "token", "create", "--role", "app", "--publish", "events", "--webhook", "github", "--webhook-secret", "signing", "--label", "incoming")
	must(err)
	tokens, err := w.setup.Weir(t.Context(), nil, "token", "list")
	must(err)
	conn, err := pgconn.Connect(t.Context(), "postgres://u@"+postgres+"/default?sslmode=disable")
	must(err)
	defer conn.Close(t.Context())

	// Each request returns its error message, or an empty string.
	call := func(method, path, body string, keyed bool) func() string {
		return func() string {
			body := strings.ReplaceAll(body, "RANDOM", rand.Text())
			r, _ := http.NewRequestWithContext(within(t, patience), method, w.setup.URL()+path, strings.NewReader(body))
			signature := hmac.New(sha256.New, []byte(secret))
			signature.Write([]byte(body))
			r.Header = http.Header{"Content-Type": {"application/json"}, "X-Hub-Signature-256": {fmt.Sprintf("sha256=%x", signature.Sum(nil))}}
			if keyed {
				r.Header.Set("Idempotency-Key", rand.Text())
			}
			response, err := http.DefaultClient.Do(r)
			must(err)
			defer response.Body.Close()
			if text, _ := io.ReadAll(response.Body); response.StatusCode >= 300 {
				return string(text)
			}
			return ""
		}
	}
	for _, name := range []string{"events", "copies"} {
		if got := call("POST", "/v1/sql", fmt.Sprintf("CREATE TABLE %s (s STRING) WITH ('connector' = 'topic', 'topic' = '%[1]s', 'format' = 'json')", name), false)(); got != "" {
			t.Fatal(got)
		}
	}
	const insert = "CREATE PIPELINE pRANDOM AS INSERT INTO copies SELECT 'RANDOM' FROM events"
	publishers := map[string]func() string{
		"record":       call("POST", "/v1/topics/events", `{}`, false),
		"large record": call("POST", "/v1/topics/events", `{"s":"`+strings.Repeat("x", 100_000)+`"}`, false),
		"keyed record": call("POST", "/v1/topics/events", `{}`, true),
		"batch":        call("POST", "/v1/topics/events/batch", `{"value":{}}`, false),
		"keyed batch":  call("POST", "/v1/topics/events/batch", `{"value":{}}`, true),
		"Connect":      call("POST", "/weir.v1.TopicService/Publish", `{"topic":"events","records":[{"value":"e30="}]}`, false),
		"webhook":      call("POST", "/v1/webhooks/"+regexp.MustCompile(`(?m)^(\S+).*incoming`).FindStringSubmatch(tokens)[1], `{"s":"RANDOM"}`, false),
		"message":      call("PUT", "/v1/functions/test/left/a", `{}`, false),
		"call":         call("POST", "/v1/functions/test/left/a", `{"get":true,"reply":true}`, true),
		"SQL":          call("POST", "/v1/sql", insert, false),
		"PostgreSQL": func() string {
			if _, err := conn.Exec(t.Context(), strings.ReplaceAll(insert, "RANDOM", rand.Text())).ReadAll(); err != nil {
				return err.Error()
			}
			return ""
		},
	}
	// await repeats each request, because the server takes a moment to notice a change.
	await := func(done func(got string) bool, meanwhile func(got string) bool) {
		for name, publish := range publishers {
			ctx := within(t, patience)
			for got := publish(); !done(got); got = publish() {
				if time.Sleep(pollEvery); !meanwhile(got) || ctx.Err() != nil {
					t.Fatalf("%s: %q", name, got)
				}
			}
		}
	}
	succeeded := func(got string) bool { return got == "" }
	await(succeeded, succeeded)
	filler := filepath.Join(data, "filler")
	must(os.Mkdir(filler, 0o700))
	fill := func() { must(fillUp(filepath.Join(filler, rand.Text()))) }
	fill()
	await(func(got string) bool { return strings.Contains(got, want) }, func(got string) bool {
		fill() // the server can have deleted files of its own
		return succeeded(got)
	})
	must(os.RemoveAll(filler))
	await(succeeded, func(string) bool { return true })
}

func TestFullDisksOfThreeServersGiveTheSameError(t *testing.T) {
	testseed.SkipUnlessFull(t)
	t.Parallel()
	dir := t.TempDir()
	r := &soakRun{acknowledgedRun: &acknowledgedRun{T: t}}
	c, err := NewThreeServers(ClusterSetup{Binary: built.binary, Dir: dir, Slots: 4, BlobURL: "file://" + t.TempDir()})
	r.must(err)
	for _, m := range c.Controllers {
		r.must(os.MkdirAll(m.Flag("--data-dir"), 0o700))
		if err := syscall.Mount("tmpfs", m.Flag("--data-dir"), "tmpfs", 0, "size=128m,mode=700"); err != nil {
			t.Skipf("a small file system requires root: %v", err)
		}
		t.Cleanup(func() { unmount(t, m.Flag("--data-dir")) })
	}
	t.Cleanup(func() {
		if c.Kill(); t.Failed() {
			showTails(t, dir)
		}
	})
	r.must(c.Start(t.Context()))
	r.url, r.env = c.URLs[0], []string{"WEIR_TOKEN=" + c.Token, "WEIR_TLS_CA=" + filepath.Join(dir, "files", "ca.pem")}
	r.http = &http.Client{Transport: shown{c.Token, &http.Transport{TLSClientConfig: c.trust}}}
	r.must(retryFor(t.Context(), patience, func(ctx context.Context) error { return r.weir(ctx, "topic", "create", "events", "--if-not-exists") }))
	await := func(want string) {
		t.Helper()
		for _, r.url = range c.URLs {
			r.must(retryFor(t.Context(), soakRecovery, func(context.Context) error {
				_, err := r.request(http.MethodPost, "/v1/topics/events", rand.Text(), `{"s":"`+strings.Repeat("x", 10_000)+`"}`)
				if err == nil && want == "" || err != nil && want != "" && strings.Contains(err.Error(), want) {
					return nil
				}
				return fmt.Errorf("%s returned %v, want %q", r.url, err, want)
			}))
		}
	}
	filler := func(i int) string { return filepath.Join(c.Controllers[i].Flag("--data-dir"), "filler") }
	await("")
	for i, want := range []string{"", "the server's disk is full", "the server's disk is full"} {
		r.must(fillUp(filler(i)))
		await(want)
	}
	r.must(errors.Join(os.Remove(filler(0)), os.Remove(filler(1)), os.Remove(filler(2))))
	await("")
}
