package rpc

import (
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/raftmeta/catalog"
)

func TestTheDoctorWarnsBeforeWorkersLoseTheirToken(t *testing.T) {
	begun := time.Date(2026, 5, 4, 12, 0, 0, 0, time.UTC)
	state := catalog.New()
	do := func(c catalog.Command) {
		t.Helper()
		next, _, err := state.Apply(c)
		if err != nil {
			t.Fatal(err)
		}
		state = next
	}
	do(&catalog.CreateToken{At: begun.UnixMicro(), ID: "workersaaa", Role: catalog.RoleWorker, Hash: catalog.Digest{1}, Label: "rack 2", Expires: begun.Add(30 * 24 * time.Hour).UnixMicro()})
	do(&catalog.CreateToken{At: begun.UnixMicro(), ID: "peoplesaaa", Role: catalog.RoleRead, Hash: catalog.Digest{2}, Expires: begun.Add(time.Hour).UnixMicro()})
	for _, c := range []struct {
		days int // since its creation
		want Severity
		says string
	}{
		{1, OK, "1 worker token,"}, {17, Warning, "workersaaa (rack 2) expires at 2026-06-03T12:00:00Z"},
		{30, Error, "expired at 2026-06-03T12:00:00Z"}, {32, OK, "1 worker token,"},
	} {
		at := begun.Add(time.Duration(c.days) * 24 * time.Hour)
		found, err := CheckTokens(func() *catalog.State { return state }, func() time.Time { return at }).Do(t.Context())
		if err != nil || len(found) != 1 || found[0].Severity != c.want || !strings.Contains(found[0].Text, c.says) {
			t.Errorf("after %d days: %+v, %v", c.days, found, err)
		}
	}
	do(&catalog.RevokeToken{At: begun.UnixMicro(), ID: "workersaaa"})
	if found, _ := CheckTokens(func() *catalog.State { return state }, func() time.Time { return begun.Add(17 * 24 * time.Hour) }).Do(t.Context()); len(found) != 1 || found[0].Severity != OK {
		t.Errorf("when it is revoked: %+v", found)
	}
}
