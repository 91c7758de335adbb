package raftmeta

import (
	"testing"
	"time"
)

func TestAMemberWithAReplacedDiskDoesNotElectAStaleOne(t *testing.T) {
	nodes, ctx := cluster(t), within(t)
	closeAll := func(nodes ...*Node) {
		for _, n := range nodes {
			if err := n.Close(); err != nil {
				t.Fatal(err)
			}
		}
	}
	await := func(what string, done func() bool) {
		for !done() {
			if settle(ctx); ctx.Err() != nil {
				t.Fatalf("timed out waiting until %s", what)
			}
		}
	}
	intact, wiped, stale := nodes[0], nodes[1], nodes[2]
	write(t, ctx, nodes, 0)
	await("the first write has reached the third member", func() bool { return stale.View().Revision > 0 })
	closeAll(stale)
	want := write(t, ctx, nodes[:2], 1).View().Revision
	closeAll(intact, wiped)

	replaced := wiped.options
	replaced.DataDir = t.TempDir()
	wiped, stale = open(t, replaced), open(t, stale.options)
	term := stale.Term()
	await("the stale member has stood for election three times", func() bool { return stale.Leads() || stale.Term() >= term+3 })
	if stale.Leads() || wiped.Leads() {
		t.Fatal("a member without the second write was elected")
	}
	intact = open(t, intact.options)
	await("all members have the second write", func() bool {
		return min(intact.View().Revision, wiped.View().Revision, stale.View().Revision) >= want
	})
}

// wipe closes a cluster that has committed a write, and returns the options of its members and the revision. The last
// members get empty directories.
func wipe(t *testing.T, wiped int) (options []Options, revision uint64) {
	t.Helper()
	nodes, ctx := cluster(t), within(t)
	revision = write(t, ctx, nodes, 0).View().Revision
	awaitRevision(t, revision, nodes...)
	for i, n := range nodes {
		if err := n.Close(); err != nil {
			t.Fatal(err)
		}
		if options = append(options, n.options); i >= len(nodes)-wiped {
			options[i].DataDir = t.TempDir()
		}
	}
	return options, revision
}

func awaitRevision(t *testing.T, revision uint64, nodes ...*Node) {
	t.Helper()
	ctx := within(t)
	for _, n := range nodes {
		for n.View().Revision < revision {
			if settle(ctx); ctx.Err() != nil {
				t.Fatalf("member %s has not reached revision %d", n.options.NodeID, revision)
			}
		}
	}
}

func TestAClusterRecoversFromReplacedDisksWhenAllMembersRun(t *testing.T) {
	for wiped := 1; wiped <= 2; wiped++ {
		options, revision := wipe(t, wiped)
		second, third := open(t, options[1]), open(t, options[2])
		if wiped == 2 {
			time.Sleep(6 * clusterTimeout) // several elections
			if second.Leads() || third.Leads() {
				t.Fatal("two empty members have formed a new cluster")
			}
		}
		awaitRevision(t, revision, open(t, options[0]), second, third)
	}
}

func TestRecoverRestoresAClusterWithOneLostAndOneEmptyMember(t *testing.T) {
	options, revision := wipe(t, 1)
	if _, err := Recover(options[0].DataDir, options[0].NodeID); err != nil {
		t.Fatal(err)
	}
	survivor := open(t, options[0])
	if got := write(t, within(t), []*Node{survivor}, 1).View().Revision; got <= revision {
		t.Errorf("the revision is %d, want more than %d", got, revision)
	}
}
