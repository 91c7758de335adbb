package e2e

import (
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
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
	const insert = "INSERT INTO copies SELECT 'RANDOM' FROM events"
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
