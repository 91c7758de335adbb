package tables_test

import (
	"net/http"
	"slices"
	"strings"
	"testing"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/api/weir/v1/weirv1connect"
)

func TestTheGraphGuardsTopicsAndSecrets(t *testing.T) {
	u, _ := withSales(t)
	dir := t.TempDir()
	if _, err := weirv1connect.NewSecretServiceClient(http.DefaultClient, u.url).SetSecret(t.Context(), connect.NewRequest(&weirv1.SetSecretRequest{Name: "crm", Value: []byte("token")})); err != nil {
		t.Fatal(err)
	}
	const tables = soldTable + `; CREATE TABLE copies (n INT) WITH ('connector' = 'topic', 'topic' = 'own', 'format' = 'json');
		CREATE TABLE hook (n INT) WITH ('connector' = 'http', 'url' = 'http://hook.invalid/${secret:crm}', 'format' = 'json');
		CREATE VIEW nets AS SELECT net FROM sales; CREATE MATERIALIZED VIEW total AS SELECT SUM(net) AS n FROM nets; CREATE VIEW twice AS SELECT 2 * n AS n FROM total`
	writeProject(t, dir, "weir-project.yaml", shopManifest+"topics: {own: {}}", "a.sql", tables)
	u.contains(u.weir("apply", dir), "applied")
	graph, err := weirv1connect.NewChangeSetServiceClient(http.DefaultClient, u.url).ListDependencies(t.Context(), connect.NewRequest(&weirv1.ListDependenciesRequest{}))
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, n := range graph.Msg.GetNodes() {
		got = append(got, strings.TrimSpace(n.GetKind()+" "+n.GetName()+" "+strings.Join(n.GetUses(), " ")))
	}
	slices.Sort(got)
	if want := []string{
		"materialized view total pipeline:a", "pipeline a table:nets table:sales topic:sold", "secret crm", "table copies topic:own", "table hook secret:crm",
		"table sales topic:sold", "topic own", "topic sold", "view nets table:sales", "view twice table:total",
	}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}

	writeProject(t, dir, "weir-project.yaml", shopManifest, "a.sql", tables)
	u.contains(u.weir("apply", dir, "--accept-loss", "own"), "! topic own: refused", "is used by table copies")
	u.contains(u.weir("topic", "delete", "own", "--yes"), "fail until it exists again: table copies")
	const hinted = " AS SELECT * FROM sales /*+ OPTIONS('password' = 'hunter2') */"
	u.wants("CREATE VIEW leaks"+hinted, "cannot be stored as plain text")
	u.wants("ALTER VIEW nets"+hinted, "cannot be stored as plain text")
	u.contains(u.weir("secret", "delete", "crm"), "it is used by table hook", "--cascade")
	u.contains(u.weir("secret", "delete", "crm", "--cascade"), "deleted secret crm")
}
