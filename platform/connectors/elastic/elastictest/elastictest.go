// Package elastictest runs an OpenSearch node for tests.
package elastictest

import (
	"bytes"
	_ "embed"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/platform/record/connector/connectortest"
)

var (
	//go:embed pom.xml
	pom []byte
	//go:embed Main.java
	program []byte
)

// MaxRequest is the server's request size limit in bytes.
const MaxRequest = 4 << 20

// Server is a running server.
type Server struct{ *connectortest.Process }

var shared = connectortest.Real[*Server]{Create: create, End: func(s *Server) { s.End() }}

// Shared returns the server of the test process. Without Java or Maven, the test is skipped, or fails if CI is set.
func Shared(t testing.TB) *Server {
	t.Helper()
	return shared.Shared(t)
}

// Stop stops the shared server, if it was started, and deletes its data. Call it from TestMain.
func Stop() { shared.Stop() }

func create() (*Server, string) {
	dir, why := connectortest.Maven("elastictest", pom, program)
	if why != "" {
		return nil, why
	}
	classes := filepath.Join(dir, "classes") + string(filepath.ListSeparator) + filepath.Join(dir, "lib", "*")
	p, why := connectortest.Begin([]string{"java"}, nil, func(p *connectortest.Process) *exec.Cmd {
		return exec.Command("java", "-Xmx512m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-cp", classes, "Main",
			"path.home="+p.Dir, "http.port="+strconv.Itoa(int(p.Port)), "transport.port=0", "network.host=127.0.0.1", "discovery.type=single-node", "cluster.name=weir",
			"http.max_content_length="+strconv.Itoa(MaxRequest)+"b", "cluster.routing.allocation.disk.threshold_enabled=false", "node.processors=1")
	}, func(p *connectortest.Process) error {
		_, err := ask(p, http.MethodGet, "/_cluster/health?wait_for_status=yellow&timeout=1s", "")
		if err == nil { // skip waiting for the disk
			_, err = ask(p, http.MethodPut, "/_template/tests", `{"index_patterns":["*"],"settings":{"number_of_replicas":0,"translog.durability":"async"}}`)
		}
		return err
	})
	return &Server{p}, why
}

// URL returns the server's URL.
func (s *Server) URL() string { return "http://" + s.Address() }

var client = http.Client{Timeout: time.Minute}

func ask(p *connectortest.Process, method, path, body string) ([]byte, error) {
	r, err := http.NewRequest(method, "http://"+p.Address()+path, strings.NewReader(body))
	if err != nil {
		return nil, err
	}
	r.Header.Set("Content-Type", "application/json")
	a, err := client.Do(r)
	if err != nil {
		return nil, err
	}
	defer a.Body.Close()
	text, err := io.ReadAll(a.Body)
	if err == nil && a.StatusCode >= 300 {
		err = fmt.Errorf("%s %s: %d: %s", method, path, a.StatusCode, text)
	}
	return bytes.TrimSpace(text), err
}

// Ask sends a request that must succeed and returns the response.
func (s *Server) Ask(t testing.TB, method, path, body string) string {
	t.Helper()
	text, err := ask(s.Process, method, path, body)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// Documents returns the ID and source of each document in an index, sorted by a field.
func (s *Server) Documents(t testing.TB, index, order string) (all []string) {
	t.Helper()
	s.Ask(t, http.MethodPost, "/"+index+"/_refresh", "")
	var a struct {
		Hits struct {
			Hits []struct {
				ID     string          `json:"_id"`
				Index  string          `json:"_index"`
				Source json.RawMessage `json:"_source"`
			}
		}
	}
	if err := json.Unmarshal([]byte(s.Ask(t, http.MethodGet, "/"+index+"/_search?size=10000&sort="+order, "")), &a); err != nil {
		t.Fatal(err)
	}
	for _, d := range a.Hits.Hits {
		all = append(all, d.ID+" "+string(d.Source))
	}
	return all
}
