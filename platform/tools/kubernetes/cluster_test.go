package kubernetes

import (
	"context"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"go.yaml.in/yaml/v3"

	"github.com/weirstream/weir/platform/record/connector/connectortest"
)

const (
	bin   = "../../../bin/kubernetes-server/bin/"
	chart = "../../packaging/kubernetes/weir"
)

// Cluster is a real API server without nodes. It is exported for the chart's tests, which import the whole program.
type Cluster struct {
	api          *API
	store, serve *connectortest.Process
}

// Shared is the API server of all tests.
var Shared = connectortest.Real[*Cluster]{Create: newCluster, End: (*Cluster).end}

func newCluster() (*Cluster, string) {
	c, why := &Cluster{}, ""
	ask := func(url string) error {
		answer, err := http.Get(url)
		if err == nil {
			err = answer.Body.Close()
		}
		return err
	}
	c.store, why = connectortest.Begin([]string{bin + "etcd"}, nil, func(p *connectortest.Process) *exec.Cmd {
		url := "http://" + p.Address()
		return exec.Command(bin+"etcd", "--data-dir", filepath.Join(p.Dir, "data"), "--unsafe-no-fsync", "--listen-client-urls", url, "--advertise-client-urls", url,
			"--listen-peer-urls", "http://127.0.0.1:0", "--initial-advertise-peer-urls", "http://127.0.0.1:1", "--initial-cluster", "default=http://127.0.0.1:1")
	}, func(p *connectortest.Process) error { return ask("http://" + p.Address() + "/health") })
	if why != "" {
		return nil, why
	}
	c.serve, why = connectortest.Begin([]string{bin + "kube-apiserver"}, func(p *connectortest.Process) error {
		key, err := rsa.GenerateKey(rand.Reader, 2048)
		return errors.Join(err, os.WriteFile(filepath.Join(p.Dir, "key.pem"), pem.EncodeToMemory(&pem.Block{Type: "RSA PRIVATE KEY", Bytes: x509.MarshalPKCS1PrivateKey(key)}), 0o600),
			os.WriteFile(filepath.Join(p.Dir, "token"), []byte("secret"), 0o600), os.WriteFile(filepath.Join(p.Dir, "tokens.csv"), []byte("secret,admin,1,system:masters\n"), 0o600))
	}, func(p *connectortest.Process) *exec.Cmd {
		key := filepath.Join(p.Dir, "key.pem")
		return exec.Command(bin+"kube-apiserver", "--etcd-servers", "http://"+c.store.Address(), "--cert-dir", p.Dir, "--bind-address", "127.0.0.1", "--secure-port", fmt.Sprint(p.Port),
			"--service-account-key-file", key, "--service-account-signing-key-file", key, "--service-account-issuer", "https://kubernetes.default",
			"--service-cluster-ip-range", "10.0.0.0/24", "--token-auth-file", filepath.Join(p.Dir, "tokens.csv"), "--authorization-mode", "RBAC")
	}, func(p *connectortest.Process) error {
		authority, err := os.ReadFile(filepath.Join(p.Dir, "apiserver.crt"))
		if err == nil {
			c.api, err = NewAPI("https://"+p.Address(), filepath.Join(p.Dir, "token"), authority)
		}
		if err == nil {
			err = c.api.do(context.Background(), http.MethodGet, "/readyz", "", nil, nil)
		}
		return err
	})
	if why != "" {
		c.store.End()
	}
	return c, why
}

func (c *Cluster) end() {
	c.serve.End()
	c.store.End()
}

// Namespace installs the resource definitions and creates a namespace.
func (c *Cluster) Namespace(t *testing.T) string {
	t.Helper()
	for _, plural := range []string{"pipelines", "topics"} {
		definition, err := os.ReadFile(chart + "/crds/" + plural + ".yaml")
		Must(t, err)
		c.Apply(t, "", string(definition))
		Until(t, plural+" can be listed", func() bool { return c.api.do(t.Context(), http.MethodGet, listPath(plural), "", nil, nil) == nil })
	}
	name := "n" + strings.ToLower(rand.Text()[:8])
	c.Apply(t, "", "{apiVersion: v1, kind: Namespace, metadata: {name: "+name+"}}")
	return name
}

// Apply applies YAML documents as kubectl apply --server-side does.
func (c *Cluster) Apply(t *testing.T, namespace, documents string) {
	t.Helper()
	for _, text := range regexp.MustCompile(`(?m)^---$`).Split(documents, -1) {
		var object map[string]any
		Must(t, yaml.Unmarshal([]byte(text), &object))
		if object == nil {
			continue
		}
		version, kind := object["apiVersion"].(string), object["kind"].(string)
		path := "/apis/" + version
		if version == "v1" {
			path = "/api/v1"
		}
		if namespace != "" && !strings.HasPrefix(kind, "Cluster") {
			path += "/namespaces/" + namespace
		}
		path += fmt.Sprintf("/%ss/%s", strings.Replace(strings.ToLower(kind), "policy", "policie", 1), object["metadata"].(map[string]any)["name"])
		Must(t, c.api.do(t.Context(), http.MethodPatch, path+"?fieldManager=helm&force=true", applyPatch, object, nil))
	}
}

// Get reads an object, and reports whether it exists.
func (c *Cluster) Get(t *testing.T, path string, out any) bool {
	t.Helper()
	err := c.api.do(t.Context(), http.MethodGet, path, "", nil, out)
	if !isStatus(err, http.StatusNotFound) {
		Must(t, err)
	}
	return err == nil
}

func (c *Cluster) patch(t *testing.T, path, patch string) {
	t.Helper()
	Must(t, c.api.do(t.Context(), http.MethodPatch, path, mergePatch, json.RawMessage(patch), nil))
}

// Helm runs a command on the release weir, and returns its output.
func (c *Cluster) Helm(t *testing.T, namespace, command string, flags ...string) string {
	t.Helper()
	args := []string{command, "weir", chart}
	if command == "uninstall" {
		args = args[:2]
	}
	args = append(args, "--namespace", namespace, "--kube-apiserver", c.api.url, "--kube-token", "secret", "--kube-ca-file", c.caFile())
	helm := exec.CommandContext(t.Context(), bin+"helm", append(args, flags...)...)
	var stderr strings.Builder
	helm.Env, helm.Stderr = []string{"HOME=" + t.TempDir()}, &stderr
	out, err := helm.Output()
	if err != nil {
		t.Fatalf("helm %s: %v\n%s", command, err, &stderr)
	}
	return string(out)
}

func (c *Cluster) caFile() string { return filepath.Join(c.serve.Dir, "apiserver.crt") }

// token returns a token of a service account.
func (c *Cluster) token(t *testing.T, namespace, account string) string {
	t.Helper()
	var issued struct{ Status struct{ Token string } }
	Must(t, c.api.do(t.Context(), http.MethodPost, "/api/v1/namespaces/"+namespace+"/serviceaccounts/"+account+"/token", "application/json",
		map[string]any{"apiVersion": "authentication.k8s.io/v1", "kind": "TokenRequest", "spec": map[string]any{}}, &issued))
	return issued.Status.Token
}

// as returns a client with the permissions of a service account.
func (c *Cluster) as(t *testing.T, namespace, account string) *API {
	t.Helper()
	api, token := *c.api, c.token(t, namespace, account)
	api.token = func() string { return token }
	return &api
}

// Flags returns the flags with which weir kubernetes acts as a service account.
func (c *Cluster) Flags(t *testing.T, namespace, account string) []string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "token")
	Must(t, os.WriteFile(file, []byte(c.token(t, namespace, account)), 0o600))
	return []string{"--api", c.api.url, "--api-ca", c.caFile(), "--api-token-file", file}
}

// Until waits for a condition, however slow the machine is.
func Until(t *testing.T, what string, holds func() bool) {
	t.Helper()
	for end := time.Now().Add(2 * time.Minute); !holds(); time.Sleep(50 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("timed out waiting until %s", what)
		}
	}
}

// Must ends the test if err is not nil.
func Must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
