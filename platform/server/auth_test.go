package server

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/base/auth"
	"github.com/weirstream/weir/raftmeta/catalog"
)

func TestANewClusterAcceptsExternallyGeneratedTokens(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	file := filepath.Join(dir, "tokens")
	// Tokens as a template generates them from random letters.
	admin, worker := "weir_"+strings.Repeat("k", 9)+"a_"+strings.Repeat("x", 51)+"a", "weir_"+strings.Repeat("m", 9)+"a_"+strings.Repeat("y", 51)+"a"
	if err := os.WriteFile(file, []byte("admin "+admin+"\nworker "+worker+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	o := Options{DataDir: filepath.Join(dir, "data"), Listen: "127.0.0.1:0", Auth: auth.ModeOn, FirstTokens: file}
	for range 2 { // the second start finds them
		s, err := launch(t.Context(), o)
		if err != nil {
			t.Fatal(err)
		}
		for text, role := range map[string]catalog.Role{admin: catalog.RoleAdmin, worker: catalog.RoleWorker} {
			token, err := auth.ParseToken(text)
			if err != nil {
				t.Fatal(err)
			}
			if got, there := s.controller().raft.View().Token(token.ID); !there || got.Role != role || got.Hash != token.Hash() {
				t.Errorf("%s: %+v, %v", role, got, there)
			}
		}
		if err := s.Close(); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := os.Stat(filepath.Join(o.DataDir, firstTokenFile)); !os.IsNotExist(err) {
		t.Errorf("a token was made, too: %v", err)
	}
}

func TestATokenFileWithoutAnAdminTokenIsRejected(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "tokens")
	for text, want := range map[string]string{"": "line 1 of", "admin weir_x": "line 1 of", "worker " + auth.NewToken().Reveal(): "must contain a new admin token"} {
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		s, err := launch(t.Context(), Options{DataDir: t.TempDir(), Listen: "127.0.0.1:0", Auth: auth.ModeOn, FirstTokens: file})
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v", text, err)
		}
		if err == nil {
			t.Error(s.Close())
		}
	}
}
