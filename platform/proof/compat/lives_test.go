package compat

import (
	"errors"
	"testing"

	"github.com/weirstream/weir/platform/base/failpoint"
	"github.com/weirstream/weir/platform/proof/e2e"
)

func TestAnUpgradeSurvivesKillsAndPreventsADowngrade(t *testing.T) {
	eachRelease(t, upgradeWithKills)
}

func upgradeWithKills(t *testing.T, r *release) {
	now := today(t)
	s := newSite(t)
	s.serve(r.binary)
	p := s.people(inModule)
	s.weir("", "module", "push", r.commands)
	p.open()
	load := openSteps(t, func() *e2e.Client { return s.client }, s.nc, r.guest, 2)
	load.reach(0.15)
	s.process.Kill()
	places := []string{failpoint.SinkChunkPublished, failpoint.SinkBeforePublish, failpoint.CheckpointWritten, failpoint.CheckpointCommit}
	for i, place := range places {
		share := 0.15 + 0.7*float64(i+1)/float64(len(places))
		s.serve(now, failpoint.EnvVar+"="+place+":1:kill")
		load.feed.Allow(share)
		select {
		case <-s.process.Ended():
		case <-within(t, patience).Done():
			t.Fatalf("life %d does not come to %s", i+1, place)
		}
		if !s.process.Killed() {
			t.Fatalf("life %d ended by itself", i+1)
		}
	}
	s.Binary = r.binary
	downgraded, err := s.Start(t.Context())
	if err == nil {
		downgraded.Kill()
	}
	if !errors.Is(err, e2e.ErrDied) || !logContains(s.LogPath(), "upgrade this node") {
		t.Fatalf("a downgrade: %v; want the server to stop with the cause", err)
	}
	s.serve(now)
	load.judge()
	p.takeOver(false)
}
