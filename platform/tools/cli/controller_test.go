package cli

import (
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/raftmeta"
)

func TestRecoveringChangesNothingWithoutYes(t *testing.T) {
	var recovered []string
	local := Local{
		Remains: func(string) (raftmeta.Remains, error) {
			return raftmeta.Remains{Cluster: "c0ffee", Members: []raftmeta.Member{{ID: "a", Address: "h:1"}, {ID: "b", Address: "h:2"}}, Term: 3, Entry: 17, Written: time.Unix(0, 0)}, nil
		},
		Recover: func(dir, id string) (raftmeta.Remains, error) {
			recovered = append(recovered, dir+" "+id)
			return raftmeta.Remains{Cluster: "c0ffee"}, nil
		},
	}
	out, errs, exit := run(t, "", "", local, "controller", "recover", "--data-dir", "D")
	if exit != 0 || !strings.Contains(out, "a at h:1, b at h:2") || !strings.Contains(out, "17 of term 3, 1970-01-01T00:00:00Z") || !strings.Contains(errs, "nothing was changed") {
		t.Errorf("exit %d\n%s%s", exit, out, errs)
	}
	for _, args := range [][]string{{}, {"--data-dir", "D", "--yes"}} {
		if _, errs, exit := run(t, "", "", local, append([]string{"controller", "recover"}, args...)...); exit != ExitUsage {
			t.Errorf("%v: exit %d, %s", args, exit, errs)
		}
	}
	if len(recovered) != 0 {
		t.Fatalf("recovered %v", recovered)
	}
	if _, errs, exit = run(t, "", "", local, "controller", "recover", "--data-dir", "D", "--node-id", "b", "--yes"); exit != 0 || len(recovered) != 1 || recovered[0] != "D b" || !strings.Contains(errs, "controller b is now the only controller of cluster c0ffee") {
		t.Errorf("exit %d, recovered %v: %s", exit, recovered, errs)
	}
}
