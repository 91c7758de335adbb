package compat

import "testing"

func TestTheCurrentVersionResumesWhereTheReleasedOneStopped(t *testing.T) {
	eachRelease(t, resumeAfterUpgrade)
}

func resumeAfterUpgrade(t *testing.T, r *release) {
	s := newSite(t)
	s.serve(r.binary)
	s.open(r, shop())
	p := s.people(atServer)
	p.open()
	made := s.makeTokens()
	s.stop()

	s.serve(today(t))
	s.check(made)
	for _, part := range shop() {
		s.takeOver(part, opened, pending)
	}
	s.letter()
	p.takeOver(false)
}
