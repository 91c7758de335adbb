package push

import (
	"bufio"
	"context"
	"fmt"
	"math"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/weirstream/weir/platform/record/connector/connectortest"
)

func TestJMXClientReadsTheBridge(t *testing.T) {
	if os.Getenv("WEIR_TEST_REPORTERS") == "" {
		t.Skip("run go tool task test:reporters")
	}
	registry, lag := prometheus.NewRegistry(), prometheus.NewGaugeVec(prometheus.GaugeOpts{Name: "lag"}, []string{"name"})
	registry.MustRegister(lag)
	lag.WithLabelValues("p").Set(-2.5)
	var scraped atomic.Bool
	t.Setenv("WEIR_TOKEN", "5ecret")
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if scraped.Store(true); r.Header.Get("Authorization") == "Bearer 5ecret" {
			promhttp.HandlerFor(registry, promhttp.HandlerOpts{}).ServeHTTP(w, r)
		}
	}))
	defer server.Close()
	const remote = "-Dcom.sun.management.jmxremote."
	bridge, why := connectortest.Begin([]string{"java"}, nil, func(p *connectortest.Process) *exec.Cmd {
		return exec.Command("java", "-XX:TieredStopAtLevel=1", fmt.Sprint(remote, "port=", p.Port), remote+"host=127.0.0.1", remote+"authenticate=false",
			remote+"ssl=false", "-Djava.rmi.server.hostname=127.0.0.1", "../../../packaging/observe/JmxBridge.java", server.URL, "1")
	}, func(*connectortest.Process) error {
		if !scraped.Load() {
			return os.ErrNotExist
		}
		return nil
	})
	if why != "" {
		t.Fatal(why)
	}
	defer bridge.End()

	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	client := exec.CommandContext(ctx, "java", "-XX:TieredStopAtLevel=1", "testdata/JmxClient.java", bridge.Address())
	defer func() { cancel(); client.Wait() }()
	client.Stderr = t.Output()
	out, _ := client.StdoutPipe()
	if err := client.Start(); err != nil {
		t.Fatal(err)
	}
	lines := bufio.NewScanner(out)
	expect := func(want string) {
		t.Helper()
		for got := ""; got != want; got = lines.Text() {
			if !lines.Scan() {
				t.Fatalf("got %s, want %s", got, want)
			}
		}
	}
	expect(`weir:metric=lag,name="p" -2.5; weir:metric=up 1.0`)
	lag.WithLabelValues("p").Set(3e9)
	expect(`weir:metric=lag,name="p" 3.0E9; weir:metric=up 1.0`)
	lag.Reset()
	lag.WithLabelValues("a\\*,b=\"?\"} :\n").Set(math.Inf(1))
	expect(`weir:metric=lag,name="a\\\*,b=\"\?\"} :\n" Infinity; weir:metric=up 1.0`)
	server.Close()
	expect(`weir:metric=up 0.0`)
}
