package embednats

import (
	"testing"
	"time"
)

func TestSubjectMappingsSurviveARestart(t *testing.T) {
	dir := t.TempDir()
	// session applies a change to a new server, and returns the subject on which a message to a.key arrives.
	session := func(change func(*Server) error) string {
		s, err := Start(t.Context(), Options{DataDir: dir})
		if err != nil {
			t.Fatal(err)
		}
		defer s.Close()
		if err := change(s); err != nil {
			t.Fatal(err)
		}
		nc, err := s.Connect(t.Name())
		if err != nil {
			t.Fatal(err)
		}
		defer nc.Close()
		sub, err := nc.SubscribeSync("*.key")
		if err == nil {
			err = nc.Publish("a.key", nil)
		}
		if err != nil {
			t.Fatal(err)
		}
		m, err := sub.NextMsg(time.Minute)
		if err != nil {
			t.Fatal(err)
		}
		return m.Subject
	}
	none := func(*Server) error { return nil }
	for i, step := range []struct {
		change func(*Server) error
		want   string
	}{
		{func(s *Server) error { return s.SetMapping("a.*", "b.{{wildcard(1)}}") }, "b.key"},
		{none, "b.key"},
		{func(s *Server) error { return s.SetMapping("a.*", "") }, "a.key"},
		{none, "a.key"},
	} {
		if got := session(step.change); got != step.want {
			t.Errorf("step %d: the message arrived on %s, want %s", i, got, step.want)
		}
	}
}
