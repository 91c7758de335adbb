package server

import (
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/base/auth"
)

func TestAWorkerWithAnAdminTokenWarnsAboutSecrets(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	tokens, admin, worker := filepath.Join(dir, "tokens"), auth.NewToken().Reveal(), auth.NewToken().Reveal()
	if err := os.WriteFile(tokens, []byte("admin "+admin+"\nworker "+worker+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	controller := launchForTest(t, Options{Auth: auth.ModeOn, FirstTokens: tokens})
	for role, token := range map[string]string{"admin": admin, "worker": worker} {
		log, err := os.Create(filepath.Join(dir, role))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = log.Close() })
		w := launchForTest(t, Options{Roles: []Role{RoleWorker}, Join: []string{controller.URL()}, WorkerID: role, Auth: auth.ModeOn, Token: token, Log: slog.New(slog.NewTextHandler(log, nil))})
		if logged, err := os.ReadFile(log.Name()); err != nil || strings.Contains(string(logged), workerTokenHint) != (role == "admin") {
			t.Errorf("%s token: got error %v and the log:\n%s", role, err, logged)
		}
		if _, err := w.worker.(*workerRole).exec.findSecret(t.Context(), "default", "missing"); err == nil || strings.Contains(err.Error(), workerTokenHint) != (role == "admin") {
			t.Errorf("%s token: got error %v", role, err)
		}
	}
}
