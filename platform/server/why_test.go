package server

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

// The sink's server is unavailable for a while, and then accepts all rows. The pipeline's usage is still known after Weir
// restarts with the same data directory.
func TestAPipelineReportsItsBottleneckAndUsage(t *testing.T) {
	// Not parallel, because the diagnosis measures how busy the tasks are.
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	var open atomic.Bool
	var taken atomic.Int64
	shop := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		if !open.Load() {
			http.Error(w, "closed for lunch", http.StatusServiceUnavailable)
			return
		}
		taken.Add(int64(strings.Count(string(body), `"city"`)))
	}))
	defer shop.Close()
	dir := t.TempDir()
	s, err := launch(ctx, Options{DataDir: dir, Listen: "127.0.0.1:0"})
	if err != nil {
		t.Fatal(err)
	}
	file := fileOf(t, fmt.Sprintf(`SET 'pipeline.name' = 'orders';
CREATE TABLE sales (city STRING, amount BIGINT) WITH ('connector' = 'topic', 'topic' = 'sales', 'format' = 'json');
CREATE TABLE shop (city STRING, amount BIGINT) WITH ('connector' = 'http', 'url' = '%s');
INSERT INTO shop SELECT city, amount FROM sales;`, shop.URL))
	const rows = 300
	records := fileOf(t, strings.Repeat(`{"city":"Oslo","amount":1}`+"\n", rows))
	for _, args := range [][]string{{"topic", "create", "sales", "--partitions", "2"}, {"pipeline", "apply", file}, {"topic", "publish", "sales", "--file", records}} {
		if _, said, exit := weir(t, s.URL(), args...); exit != 0 {
			t.Fatalf("weir %v: %s", args, said)
		}
	}
	why := func() (reason, text string) {
		t.Helper()
		out, said, exit := weir(t, s.URL(), "why", "orders", "-o", "json")
		var answer struct {
			Causes []struct{ Code, Text string }
		}
		if err := json.Unmarshal([]byte(out), &answer); exit != 0 || err != nil || len(answer.Causes) == 0 {
			t.Fatalf("weir why: %s%s, %v", out, said, err)
		}
		return answer.Causes[0].Code, answer.Causes[0].Text
	}
	until := func(what string, is func() bool) {
		t.Helper()
		for !is() {
			select {
			case <-ctx.Done():
				reason, text := why()
				t.Fatalf("not %s: %s: %s", what, reason, text)
			case <-time.After(20 * time.Millisecond):
			}
		}
	}
	until("held by the sink", func() bool {
		reason, text := why()
		return reason == "sink_unavailable" && strings.Contains(text, "closed for lunch")
	})
	open.Store(true)
	until("done", func() bool { return taken.Load() >= rows })
	until("free", func() bool { reason, _ := why(); return reason == "idle" || reason == "healthy" || reason == "asleep" })
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	if s, err = launch(ctx, Options{DataDir: dir, Listen: "127.0.0.1:0"}); err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	}()
	out, said, exit := weir(t, s.URL(), "usage", "--since", "2h", "-o", "json")
	if exit != 0 {
		t.Fatal(said)
	}
	read, written := 0, 0
	for line := range strings.Lines(out) {
		var u struct {
			Pipeline   string
			RecordsIn  int `json:"records_in"`
			RecordsOut int `json:"records_out"`
		}
		if err := json.Unmarshal([]byte(line), &u); err != nil || u.Pipeline != "orders" {
			t.Fatalf("%s: %v", line, err)
		}
		read, written = read+u.RecordsIn, written+u.RecordsOut
	}
	if read != rows || written != rows {
		t.Errorf("%d records were read and %d written by its use, want %d of both", read, written, rows)
	}
}

// fileOf writes text to a temporary file and returns its name.
func fileOf(t *testing.T, text string) string {
	t.Helper()
	name := filepath.Join(t.TempDir(), "file.sql")
	if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return name
}
