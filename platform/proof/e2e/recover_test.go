package e2e

import (
	"fmt"
	"strings"
	"testing"
)

// Two of three controllers are lost with their disks.
func TestOneControllerRecoversWhenTheMajorityIsLost(t *testing.T) {
	const voters = 3
	ctx := within(t, 5*patience)
	var setups []Setup
	var raft []string
	for i := range voters {
		setup, err := NewSetup(built.binary, t.TempDir())
		if err != nil {
			t.Fatal(err)
		}
		address, err := freeAddress()
		if err != nil {
			t.Fatal(err)
		}
		setup.Args = []string{"--node-id", fmt.Sprintf("n%d", i), "--raft-listen", address}
		if i > 0 {
			setup.Args = append(setup.Args, "--await-join")
		}
		setups, raft = append(setups, setup), append(raft, address)
	}
	started := make(chan error, voters)
	var processes [voters]*Process
	start := func(i int) {
		p, err := setups[i].Start(ctx)
		processes[i] = p
		started <- err
	}
	weir := func(i int, args ...string) (string, error) { return setups[i].Weir(ctx, nil, args...) }
	must := func(out string, err error) string {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return out
	}
	start(0)
	must("", <-started)
	for i := 1; i < voters; i++ {
		go start(i)
		for {
			_, err := weir(0, "controller", "add", fmt.Sprintf("n%d", i), raft[i])
			if err == nil {
				break
			}
			if !strings.Contains(err.Error(), "no controller is responding at that address") || pause(ctx, pollEvery) != nil {
				t.Fatal(err)
			}
		}
		must("", <-started)
	}
	// The first controller, which started alone, finds another leader when it returns, and forwards calls.
	processes[0].Kill()
	start(0)
	must("", <-started)
	must(weir(0, "topic", "create", "before"))
	// until waits until a command prints a string, regardless of its exit code.
	until := func(i int, want string, args ...string) {
		t.Helper()
		for {
			out, err := weir(i, args...)
			if strings.Contains(fmt.Sprint(out, err), want) {
				return
			}
			if pause(ctx, pollEvery) != nil {
				t.Fatalf("weir %v does not say %q:\n%s%v", args, want, out, err)
			}
		}
	}
	// A removed controller reports its removal, and can be added again unchanged.
	must(weir(0, "controller", "remove", "n1"))
	until(1, "was removed from its cluster", "topic", "list")
	must(weir(0, "controller", "add", "n1", raft[1]))
	until(1, "before", "topic", "list")
	until(2, setups[1].URL(), "controller", "list")
	processes[0].Kill()
	processes[1].Kill()
	until(2, "no leader is known", "doctor")
	if err := processes[2].Stop(); err != nil {
		t.Fatal(err)
	}
	if out := must(weir(2, "controller", "recover", "--data-dir", setups[2].DataDir())); !strings.Contains(out, "n0 at "+raft[0]) {
		t.Errorf("it does not show who was there:\n%s", out)
	}
	must(weir(2, "controller", "recover", "--data-dir", setups[2].DataDir(), "--node-id", "n2", "--yes"))
	start(2)
	must("", <-started)
	defer processes[2].Kill()
	must(weir(2, "topic", "create", "after"))
	if out := must(weir(2, "topic", "list")); !strings.Contains(out, "before") || !strings.Contains(out, "after") {
		t.Errorf("topics:\n%s", out)
	}
}
