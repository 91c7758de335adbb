package embednats

import (
	"crypto/tls"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestAnEmptyServerIsAdmittedOnlyWhenNoEntryDependsOnItsLostDisk(t *testing.T) {
	at := func(term, index uint64) memberStatus {
		return memberStatus{Logs: map[string]LogEnd{metaGroup: {1, 5}, "stream": {term, index}}}
	}
	snapshotted := func(s memberStatus) memberStatus { s.MetaSnapshot = 5; return s }
	starting := at(1, 9)
	starting.Starting = true
	noStream := memberStatus{Logs: map[string]LogEnd{metaGroup: {1, 5}}}
	// Each case lists the replies to successive requests. Only the last pair admits the server.
	for name, polls := range map[string][][2]memberStatus{
		"new cluster":       {{}},
		"second lost disk":  {{at(1, 9), {}}, {at(1, 9), at(1, 9)}},
		"starting":          {{at(1, 9), starting}, {at(1, 9), at(1, 9)}},
		"continuous writes": {{at(1, 9), at(1, 3)}, {at(1, 20), at(1, 8)}, {at(1, 30), at(1, 9)}},
		"deposed leader":    {{at(2, 9), at(1, 50)}, {at(2, 9), at(2, 9)}},
		"late group":        {{noStream, at(1, 3)}, {at(1, 9), at(1, 3)}, {at(1, 9), at(1, 9)}},
		"deleted group":     {{at(1, 9), at(1, 3)}, {noStream, noStream}},
		"empty replica":     {{at(1, 9), at(0, 0)}, {snapshotted(at(1, 9)), at(0, 0)}, {snapshotted(at(1, 9)), snapshotted(at(0, 0))}},
	} {
		for first := range 2 {
			targets := admission{}
			for i, poll := range polls {
				if reason := targets.check(poll[first], poll[1-first]); (reason == nil) != (i == len(polls)-1) {
					t.Errorf("%s, request %d: got %v", name, i+1, reason)
				}
			}
		}
	}
}

func TestADirectoryIsNotOpenedInAnotherMode(t *testing.T) {
	cluster := &Cluster{TLS: &tls.Config{}}
	for _, c := range []struct {
		file, name string
		cluster    *Cluster
		want       string
	}{
		{"jetstream", "a", cluster, "streams of a single server"},
		{memberFile, "a", nil, `belongs to server "a"`},
		{memberFile, "b", cluster, `belongs to server "a"`},
	} {
		dir := t.TempDir()
		os.WriteFile(filepath.Join(dir, c.file), []byte("a"), 0o600)
		if err := ensureMembership(t.Context(), Options{DataDir: dir, Name: c.name, Cluster: c.cluster}); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%+v: got %v", c, err)
		}
	}
}
