package kubernetes

import (
	"maps"
	"strings"
	"testing"
)

const withNATS = "nats.install=true"

// credentials returns the values of a release's Secrets.
func credentials(t *testing.T, c *Cluster, namespace string) map[string]string {
	t.Helper()
	var all struct{ Data map[string]string }
	for _, name := range []string{"weir-tokens", "weir-key", "weir-nats"} {
		c.Get(t, "/api/v1/namespaces/"+namespace+"/secrets/"+name, &all)
	}
	if len(all.Data) != 7 {
		t.Fatalf("expected 4 token values, the key and 2 NATS values, got %v", all.Data)
	}
	return all.Data
}

func generatedCertificate(t *testing.T, c *Cluster, namespace string) string {
	t.Helper()
	var secret struct{ Data map[string]string }
	if c.Get(t, "/api/v1/namespaces/"+namespace+"/secrets/weir-tls", &secret); len(secret.Data) != 3 {
		t.Fatalf("expected a certificate, its key and its CA, got %d values", len(secret.Data))
	}
	return secret.Data["tls.crt"]
}

// restricted reports whether a release has network policies, and checks that the namespace mapping agrees.
func restricted(t *testing.T, c *Cluster, namespace string) bool {
	t.Helper()
	var keeper struct {
		Spec struct {
			Template struct {
				Spec struct{ Containers []struct{ Args []string } }
			}
		}
	}
	c.Get(t, "/apis/apps/v1/namespaces/"+namespace+"/deployments/weir-keeper", &keeper)
	args := strings.Join(keeper.Spec.Template.Spec.Containers[0].Args, " ")
	policy := c.Get(t, "/apis/networking.k8s.io/v1/namespaces/"+namespace+"/networkpolicies/weir-nats", nil)
	if strings.Contains(args, "--namespaces="+namespace+"=*") != policy {
		t.Errorf("network policy: %v, but the operator runs with %s", policy, args)
	}
	return policy
}

func TestANewReleaseKeepsItsSecretsAndRestrictions(t *testing.T) {
	t.Parallel()
	c := Shared.Shared(t)
	namespace := c.Namespace(t)
	c.Helm(t, namespace, "install", "--skip-crds", "--set", withNATS)
	first, certificate := credentials(t, c, namespace), generatedCertificate(t, c, namespace)
	c.Helm(t, namespace, "uninstall")
	for _, command := range []string{"install", "upgrade"} {
		c.Helm(t, namespace, command, "--skip-crds", "--set", withNATS)
		if !maps.Equal(first, credentials(t, c, namespace)) || certificate != generatedCertificate(t, c, namespace) || !restricted(t, c, namespace) {
			t.Errorf("helm %s changed the Secrets or removed the restrictions", command)
		}
	}
}

// earlierSecret returns a Secret as the chart of 9edf33cb rendered it.
func earlierSecret(namespace, name, values string) string {
	return "---\n{apiVersion: v1, kind: Secret, type: Opaque, stringData: {" + values + "}, metadata: {name: " + name +
		", labels: {helm.sh/chart: weir-0.1.0, app.kubernetes.io/managed-by: Helm}, annotations: {meta.helm.sh/release-name: weir, meta.helm.sh/release-namespace: " + namespace + "}}}\n"
}

func applyEarlierSecrets(t *testing.T, c *Cluster, namespace string) map[string]string {
	t.Helper()
	c.Apply(t, namespace, earlierSecret(namespace, "weir-tokens", `admin: a, worker: w, read: r, tokens: "admin a\nworker w\nread r\n"`)+
		earlierSecret(namespace, "weir-key", "secrets.key: k")+earlierSecret(namespace, "weir-nats", `password: p, login: "weir:p"`))
	return credentials(t, c, namespace)
}

func TestAnEarlierReleaseKeepsItsSecretsAndBecomesRestricted(t *testing.T) {
	t.Parallel()
	c := Shared.Shared(t)
	namespace := c.Namespace(t)
	first := applyEarlierSecrets(t, c, namespace)
	// The values that were added later are missing, as after --reuse-values.
	c.Helm(t, namespace, "install", "--skip-crds", "--set", withNATS+",networkPolicy=null,tls.raft=auto,tls.enabled=null,nats.syncInterval=null,nats.requireSpread=null,pipelines.namespaces=null")
	if !maps.Equal(first, credentials(t, c, namespace)) || generatedCertificate(t, c, namespace) == "" || !restricted(t, c, namespace) {
		t.Error("the chart changed the Secrets or omitted the restrictions")
	}
}

func TestASyncOfTheRenderedChartNeverReplacesSecrets(t *testing.T) {
	t.Parallel()
	c := Shared.Shared(t)
	for _, earlier := range []bool{false, true} {
		namespace := c.Namespace(t)
		var first map[string]string
		var certificate string
		if earlier {
			first = applyEarlierSecrets(t, c, namespace)
		}
		for range 2 {
			c.Apply(t, namespace, c.Helm(t, namespace, "template", "--set", withNATS))
			job := c.as(t, namespace, "weir-secrets")
			Until(t, "the Job succeeds", func() bool {
				_, err := Secrets{namespace, "weir-tokens", "weir-key", "weir-nats", "weir-tls", []string{"localhost"}, "weir-nats-tls", []string{"localhost"}}.Initialize(t.Context(), job)
				return err == nil
			})
			now := credentials(t, c, namespace)
			if first != nil && !maps.Equal(first, now) {
				t.Fatalf("a sync changed the Secrets from %v to %v", first, now)
			}
			if current := generatedCertificate(t, c, namespace); certificate != "" && certificate != current || !restricted(t, c, namespace) {
				t.Fatal("a sync changed the certificate or omitted the restrictions")
			}
			first, certificate = now, generatedCertificate(t, c, namespace)
		}
	}
}

// When kubectl switches to server-side apply, it manages the values that it created, and removes those that it omits.
func TestTheJobProtectsValuesFromServerSideApply(t *testing.T) {
	t.Parallel()
	c := Shared.Shared(t)
	namespace := c.Namespace(t)
	const empty = "{apiVersion: v1, kind: Secret, metadata: {name: tokens}"
	c.Apply(t, namespace, empty+", data: {admin: YQ==}}")
	_, err := Secrets{Namespace: namespace, Tokens: "tokens"}.Initialize(t.Context(), c.api)
	Must(t, err)
	c.Apply(t, namespace, empty+"}")
	var secret struct{ Data map[string]string }
	if c.Get(t, "/api/v1/namespaces/"+namespace+"/secrets/tokens", &secret); !maps.Equal(secret.Data, map[string]string{"admin": "YQ=="}) {
		t.Errorf("the Secret now contains %v", secret.Data)
	}
}

func TestValuesSelectWhatIsRendered(t *testing.T) {
	t.Parallel()
	c := Shared.Shared(t)
	rendered := c.Helm(t, "streams", "template", "--set",
		withNATS+",tls.secret=my-tls,tokensSecret=my-tokens,keySecret=my-key,nats.passwordSecret=my-nats,nats.tlsSecret=my-nats-tls,pipelines.enabled=false,workers.maxReplicas=3,workers.cache=5Gi,workers.storageClass=fast")
	for text, want := range map[string]bool{
		"kind: Secret": false, "kind: Job": false, "secretName: my-key": true, "secretName: my-tls": true, "secretName: my-nats-tls": true, "--plain-http": false, "name: my-nats, key: password": true, "name: my-nats, key: login": true,
		"--resources=false": true, "kind: ClusterRole": false, "--blob-cache=1024": true, "storageClassName: fast": true, "sizeLimit": false, "--disk-limit": false, "--nats-domain": false,
		`sync_interval: "always"`: true, "--nats-sync-always": true, "kind: PodDisruptionBudget\nmetadata:\n  name: weir-nats\n": true,
	} {
		if strings.Contains(rendered, text) != want {
			t.Errorf("the rendered chart contains %q: %v, expected %v", text, !want, want)
		}
	}
}

func TestValuesCanDisableTLSAndTheNetworkPolicy(t *testing.T) {
	t.Parallel()
	rendered := Shared.Shared(t).Helm(t, "streams", "template", "--set", "tls.enabled=false,networkPolicy.enabled=false")
	for text, want := range map[string]bool{"--plain-http": true, "--tls": false, "weir-tls": false, "https://": false, "NetworkPolicy": false} {
		if strings.Contains(rendered, text) != want {
			t.Errorf("the rendered chart contains %q: %v, expected %v", text, !want, want)
		}
	}
}

func TestWorkersReceiveTheSizeOfTheirEmptyDirAndControllersTheDomain(t *testing.T) {
	t.Parallel()
	rendered := Shared.Shared(t).Helm(t, "streams", "template", "--set", "workers.cache=1.5Gi,nats.url=nats://leaf:4222,nats.domain=hub")
	for _, text := range []string{"sizeLimit: 1.5Gi", "--disk-limit=1536MiB", "--blob-cache=307", "--nats-domain=hub"} {
		if !strings.Contains(rendered, text) {
			t.Errorf("the rendered chart does not contain %q", text)
		}
	}
}
