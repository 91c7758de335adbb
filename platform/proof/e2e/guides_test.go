package e2e

import (
	"path/filepath"
	"strings"
	"testing"
)

func TestGuideChangeAQuery(t *testing.T) {
	t.Parallel()
	newTutorial(t).follow("guides/change-a-query.md")
}

func TestGuideRecoverADeployment(t *testing.T) {
	t.Parallel()
	newTutorial(t).follow("guides/recover-a-deployment.md")
}

func TestGuideSQLRecipes(t *testing.T) {
	t.Parallel()
	newTutorial(t).follow("sql/recipes.md")
}

func TestGuideBackfill(t *testing.T) {
	t.Parallel()
	newTutorial(t).follow("operate/backfill.md")
}

func TestGuideRestoreACluster(t *testing.T) {
	t.Parallel()
	nats := alone(t) // its embedded NATS server is the guide's external one
	setup, err := NewSetup(built.binary, "")
	if err != nil {
		t.Fatal(err)
	}
	tu := newTutorialAt(t, setup.URL())
	tu.replace = []string{
		"nats://localhost:4222", nats.setup.NATSURL(),
		"--secrets-key-file secrets.key", "--secrets-key-file " + filepath.Join(tu.dir, "secrets.key"),
	}
	var server *world
	tu.handlers = map[string]func(string){
		"weir server --data-dir": func(line string) {
			args := strings.Fields(strings.TrimSuffix(line, "&"))
			tu.run("mkdir "+args[0], "")
			w := &world{setup: Setup{Binary: setup.Binary, Listen: setup.Listen, Dir: filepath.Join(tu.dir, args[0]), Args: args[1:]}}
			if w.process, err = w.setup.Start(t.Context()); err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() {
				w.process.Kill()
				w.logOnFailure(t)
			})
			server = w
		},
		"kill": func(string) { server.process.Kill() },
	}
	tu.follow("guides/restore-a-cluster.md")
}

func TestReadmeExample(t *testing.T) {
	t.Parallel()
	newTutorial(t).follow("../README.md")
}
