package kubernetes_test

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/platform/base/auth/tlstest"
	"github.com/weirstream/weir/platform/base/testseed"
	. "github.com/weirstream/weir/platform/tools/kubernetes" //nolint:staticcheck // the helpers of the other tests
)

// The pipeline requires a slot on each of the two workers.
const resources = `
{apiVersion: weirstream.github.io/v1, kind: Pipeline, metadata: {name: counts}, spec: {file: "SET 'parallelism.default' = '2';
  CREATE TABLE events (k STRING) WITH ('connector' = 'topic', 'topic' = 'events', 'format' = 'json');
  CREATE MATERIALIZED VIEW totals AS SELECT k, COUNT(*) AS n FROM events GROUP BY k;"}}
---
{apiVersion: weirstream.github.io/v1, kind: Topic, metadata: {name: events}, spec: {partitions: 2}}`

// prepare creates a namespace with the certificate that values.yaml asks for.
func prepare(t *testing.T) (*node, *tlstest.Authority) {
	if runtime.GOOS != "linux" {
		t.Skip("the pods require several loopback addresses")
	}
	t.Parallel()
	c := Shared.Shared(t)
	n, ca := newNode(t, c, c.Namespace(t)), tlstest.NewAuthority(t, "ca")
	cert, key := ca.PairFor("*.weir-controllers."+n.namespace+".svc.cluster.local", n.service())
	read := func(file string) string {
		text, err := os.ReadFile(file)
		Must(t, err)
		return string(text)
	}
	c.Apply(t, n.namespace, fmt.Sprintf("{apiVersion: v1, kind: Secret, metadata: {name: tls}, stringData: {tls.crt: %q, tls.key: %q, ca.crt: %q}}", read(cert), read(key), read(ca.File)))
	return n, ca
}

// runPipeline starts the pods, deploys the resources and checks the pipeline's result.
func runPipeline(t *testing.T, n *node, caFile string) {
	n.run(n.pods("apps", "statefulsets"))
	if nats := n.address(n.firstNATS()); nats != nil { // spares the operator a request that times out
		Until(t, "NATS has a leader", func() bool {
			health, err := http.Get("http://" + net.JoinHostPort(nats.String(), "8222") + "/healthz")
			return err == nil && health.Body.Close() == nil && health.StatusCode == http.StatusOK
		})
	}
	n.run(n.pods("apps", "deployments"))
	n.cluster.Apply(t, n.namespace, resources)
	var r struct {
		Status struct {
			Conditions []struct{ Status, Reason, Message string }
		}
	}
	defer func() { t.Logf("status: %+v", r.Status) }()
	Until(t, "the resource is ready", func() bool {
		n.cluster.Get(t, "/apis/weirstream.github.io/v1/namespaces/"+n.namespace+"/pipelines/counts", &r)
		return len(r.Status.Conditions) > 0 && r.Status.Conditions[0].Status == "True"
	})
	var records strings.Builder
	for i := range 100 {
		fmt.Fprintf(&records, "{\"k\": \"k%d\"}\n", i%20)
	}
	Until(t, "the records are published", func() bool {
		_, err := n.weir(caFile, records.String(), "topic", "publish", "events")
		return err == nil
	})
	Until(t, "the view has 20 keys", func() bool {
		out, _ := n.weir(caFile, "", "sql", "-o", "csv", "-e", "SELECT COUNT(*) FROM totals WHERE n >= 5")
		return strings.Contains(out, "\n20\n")
	})
	if out, err := n.weir(caFile, "", "worker", "logs", "weir-workers-0"); err != nil {
		t.Errorf("the controller cannot reach a worker: %v: %s", err, out)
	}
}

// generatedCA returns a file with the CA certificate that the chart or its Job has generated.
func generatedCA(t *testing.T, n *node) string {
	file := filepath.Join(t.TempDir(), "ca.crt")
	Must(t, os.WriteFile(file, n.secret("weir-tls")["ca.crt"], 0o600))
	return file
}

func TestTheInstalledChartRunsAPipelineWithTLS(t *testing.T) {
	n, _ := prepare(t)
	n.cluster.Helm(t, n.namespace, "install", "--skip-crds", "--set", "workers.slots=1")
	runPipeline(t, n, generatedCA(t, n))
}

func TestTheChartRunsThreeServersWithEmbeddedNATS(t *testing.T) {
	testseed.SkipUnlessFull(t)
	n, ca := prepare(t)
	n.cluster.Helm(t, n.namespace, "install", "--skip-crds", "--set",
		"tls.secret=tls,workers.slots=1,workers.replicas=1,controllers.replicas=3,nats.embedded=true,blob=file://"+t.TempDir())
	runPipeline(t, n, ca.File)
}

func TestTheRenderedChartRunsAHighlyAvailableCluster(t *testing.T) {
	n, _ := prepare(t)
	n.cluster.Apply(t, n.namespace, n.cluster.Helm(t, n.namespace, "template", "--set",
		"workers.slots=1,controllers.replicas=3,nats.install=true,pipelines.namespaces."+n.namespace+"=default,blob=file://"+t.TempDir()))
	Until(t, "the Job succeeds", func() bool { return n.pods("batch", "jobs")[0].Run() == nil })
	runPipeline(t, n, generatedCA(t, n))

	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(n.secret("weir-tls")["ca.crt"])
	raft := net.JoinHostPort(n.address(n.service()).String(), "7080")
	conn, err := tls.Dial("tcp", raft, &tls.Config{RootCAs: roots, ServerName: n.service()})
	Must(t, err)
	defer conn.Close()
	conn.SetDeadline(time.Now().Add(time.Minute))
	if _, err := conn.Read(make([]byte, 1)); err == nil || !strings.Contains(err.Error(), "certificate required") {
		t.Errorf("the Raft port answered a client without a certificate with %v", err)
	}

	for _, port := range []string{"4222", "6222"} {
		conn, err := net.Dial("tcp", net.JoinHostPort(n.address(n.firstNATS()).String(), port))
		Must(t, err)
		defer conn.Close()
		if port == "6222" { // a route starts with the handshake
			roots.AppendCertsFromPEM(n.secret("weir-nats-tls")["ca.crt"])
			conn = tls.Client(conn, &tls.Config{RootCAs: roots, ServerName: n.firstNATS()})
		}
		conn.SetDeadline(time.Now().Add(time.Minute))
		info := make([]byte, 4096)
		size, err := conn.Read(info)
		if got := fmt.Sprint(string(info[:size]), err); !strings.Contains(got, map[string]string{"4222": `"tls_required":true`, "6222": "certificate required"}[port]) {
			t.Errorf("NATS port %s answered a client without TLS credentials with %s", port, got)
		}
	}
}
