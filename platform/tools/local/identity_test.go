package local

import "testing"

func TestARunSharesItsIdentityOnlyWithAKilledRun(t *testing.T) {
	for _, variable := range []string{"XDG_CACHE_HOME", "HOME"} {
		t.Setenv(variable, t.TempDir())
	}
	start := func(script string) *runIdentity {
		r := &runIdentity{script: script}
		t.Cleanup(r.release)
		r.uid()
		return r
	}
	concurrent, killed := start("a/p.sql"), start("a/p.sql")
	if killed.uid() == concurrent.uid() {
		t.Errorf("concurrent runs share the UID %s", killed.uid())
	}
	concurrent.release()
	_ = killed.file.Close() // as if it were killed
	if other := start("b/p.sql"); other.uid() == killed.uid() {
		t.Errorf("two scripts share the UID %s", killed.uid())
	}
	next := start("a/p.sql")
	if next.uid() != killed.uid() {
		t.Errorf("got UID %s after a killed run, want %s", next.uid(), killed.uid())
	}
	next.release()
	if last := start("a/p.sql"); last.uid() == killed.uid() {
		t.Errorf("the UID %s of a completed run was reused", killed.uid())
	}
}
