package tables_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/api/weir/v1/weirv1connect"
	"github.com/weirstream/weir/platform/base/failpoint"
	"github.com/weirstream/weir/platform/store/modules/onnx/onnxtest"
)

// pushWeights pushes a version of the module weights, and returns its reference.
func (u *user) pushWeights(factor float32) string {
	u.t.Helper()
	file := filepath.Join(u.t.TempDir(), "weights.onnx")
	if err := os.WriteFile(file, onnxtest.Linear(factor), 0o600); err != nil {
		u.t.Fatal(err)
	}
	out := u.weir("module", "push", file) + u.weir("module", "info", "weights", "-o", "json")
	digest := regexp.MustCompile(`[0-9a-f]{64}`).FindString(out)
	if digest == "" {
		u.t.Fatal(out)
	}
	return "weights@sha256:" + digest
}

func modelOf(module string) string {
	return fmt.Sprintf("CREATE OR REPLACE PERSISTENT MODEL m INPUT (x FLOAT) OUTPUT (score FLOAT) WITH ('provider' = 'onnx', 'model' = '%s')", module)
}

func TestAModuleOfADefinitionIsNotDeleted(t *testing.T) {
	t.Parallel()
	u, s := start(t, t.TempDir())
	defer s.Close()
	remove := func(module string) string { return u.weir("module", "delete", module) }
	first, second, third := u.pushWeights(1), u.pushWeights(2), u.pushWeights(3)

	u.wants(modelOf(first), "created model m")
	u.contains(remove("weights"), "it is used by model m", "replace or drop those definitions first")
	u.contains(remove(first), "it is used by model m")
	u.contains(remove(second), "deleted")

	// Without a version, a definition requires any one.
	u.wants(modelOf("weights"), "changed model m")
	u.contains(remove(first), "deleted")
	u.contains(remove(third), "it is used by model m")
	u.wants("DROP MODEL m", "dropped model m")
	u.contains(remove("weights"), "deleted")

	u.weir("module", "push", "../../../sdk/c/bench/values.wasm")
	u.wants("CREATE PERSISTENT FUNCTION hypot LANGUAGE WASM AS 'values#hypot'", "created function hypot")
	u.contains(remove("values"), "it is used by function hypot")
	u.wants("DROP PERSISTENT FUNCTION hypot", "dropped function hypot")
	u.contains(remove("values"), "deleted")
}

func (u *user) setSecret(name string) {
	u.t.Helper()
	if _, err := weirv1connect.NewSecretServiceClient(http.DefaultClient, u.url).SetSecret(u.t.Context(), connect.NewRequest(&weirv1.SetSecretRequest{Name: name, Value: []byte("value")})); err != nil {
		u.t.Fatal(err)
	}
}

// hookTable returns a table that writes to a mock server with a secret.
func hookTable(t *testing.T, name, secret string) string {
	hook := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	t.Cleanup(hook.Close)
	return fmt.Sprintf("TABLE %s (n INT) WITH ('connector' = 'http', 'url' = '%s/${secret:%s}', 'format' = 'json');", name, hook.URL, secret)
}

func TestAnUnfinishedChangeSetKeepsItsSecretsAndModules(t *testing.T) {
	u, s := start(t, t.TempDir()) // not in parallel, because a failpoint applies to the whole process
	defer s.Close()
	u.weir("topic", "create", "sold")
	u.publish(`{"net":110,"gross":137}`)
	dir := t.TempDir()
	writeProject(t, dir, "weir-project.yaml", shopManifest, "a.sql", soldTable, "total.sql", "CREATE MATERIALIZED VIEW total AS SELECT SUM(net) AS n FROM sales")
	u.contains(u.weir("apply", dir), "applied")
	u.await("SELECT * FROM total", "n\n110")
	for _, name := range []string{"defined", "built", "unused"} {
		u.setSecret(name)
	}
	u.pushWeights(1)

	// The replacement cannot start before the end of the test.
	ended := make(chan struct{})
	defer close(ended)
	defer failpoint.Arm(failpoint.AttemptStarting, 1, func() error { <-ended; return nil })()
	writeProject(t, dir, "weir-project.yaml", shopManifest,
		"a.sql", soldTable+"; CREATE "+hookTable(t, "later", "defined")+strings.Replace(modelOf("weights"), "OR REPLACE PERSISTENT", "", 1),
		"total.sql", "CREATE MATERIALIZED VIEW total AS SELECT SUM(gross) AS n FROM sales; CREATE TEMPORARY "+hookTable(t, "hook", "built")+"INSERT INTO hook SELECT net FROM sales")
	u.expect(u.weir("apply", dir, "--no-wait", "--accept-loss", "total"), "started change set 2")
	u.contains(u.weir("secret", "delete", "defined"), "secret defined is part of change set 2")
	u.contains(u.weir("module", "delete", "weights"), "module weights is part of change set 2")
	u.contains(u.weir("secret", "delete", "built"), "which is being built")
	u.contains(u.weir("secret", "delete", "unused"), "deleted secret unused")

	u.contains(u.weir("changeset", "cancel", "2"), "canceled")
	u.contains(u.weir("secret", "delete", "defined"), "deleted secret defined")
	u.contains(u.weir("secret", "delete", "built"), "deleted secret built")
	u.contains(u.weir("module", "delete", "weights"), "deleted")
}
