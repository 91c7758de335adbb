package compat

import (
	"encoding/json"
	"strings"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/failpoint"
	"github.com/weirstream/weir/platform/proof/e2e"
)

// open has the released program set up the shop and publish the results of its first records.
func (s *site) open(r *release, parts []*part) {
	s.t.Helper()
	s.weir(silence+"\n", "secret", "set", "silence")
	for _, module := range r.inC {
		s.weir("", "module", "push", module)
	}
	for _, p := range parts {
		s.makeTopics(p)
		s.weir(p.file, "pipeline", "apply", "-")
	}
	for _, p := range parts {
		s.state(p.name, "running")
		s.feed(p, opened)
		s.shows(p, opened, opened)
	}
}

func (s *site) makeTopics(p *part) {
	s.t.Helper()
	for _, topic := range p.topics {
		s.weir("", "topic", "create", topic, "--partitions", "1")
	}
}

// feed publishes the records of a stage.
func (s *site) feed(p *part, stage int) {
	s.t.Helper()
	for _, f := range p.stages[stage].feeds {
		args := []string{"topic", "publish", f.topic, "--file", "-"}
		if f.key != "" {
			args = append(args, "--key", f.key)
		}
		s.weir(f.records, args...)
	}
}

// shows checks that the topics of a part contain the results of a range of stages.
func (s *site) shows(p *part, from, to int) {
	s.t.Helper()
	want := map[string][]string{}
	for _, stage := range p.stages[from : to+1] {
		for topic, lines := range stage.want {
			want[topic] = append(want[topic], lines...)
		}
	}
	for topic, lines := range want {
		s.holds(topic, lines)
	}
}

// die has the running server commit a part's output, and kills it before any of that output is visible.
func (s *site) die(p *part) {
	s.t.Helper()
	s.weir("", "pipeline", "stop", p.name)
	s.feed(p, pending)
	s.stop()
	s.serve(s.Binary, failpoint.EnvVar+"="+failpoint.SinkBeforePublish+":1:kill")
	_, _ = s.try("", "pipeline", "resume", p.name) // the process may be killed before it responds
	select {
	case <-s.process.Ended():
	case <-within(s.t, patience).Done():
		s.t.Fatal("the released program has nothing to publish")
	}
	if !s.process.Killed() {
		s.t.Fatal("the released program ended by itself")
	}
}

// takeOver checks that a part resumes where it stopped: its file is unchanged, and the results of the stages from next on
// reflect its state. first is the first stage whose output is in its topics.
func (s *site) takeOver(p *part, first, next int) {
	s.t.Helper()
	s.state(p.name, "running")
	s.unchanged(p)
	for stage := next; stage <= later; stage++ {
		s.feed(p, stage)
	}
	s.shows(p, first, later)
	s.weir("", "pipeline", "stop", p.name) // any further output that is visible now is a duplicate
	s.shows(p, first, later)
}

// unchanged applies a part's file once more.
func (s *site) unchanged(p *part) {
	s.t.Helper()
	before, err := s.client.Status(s.t.Context(), p.name)
	if err != nil {
		s.t.Fatal(err)
	}
	r, err := s.client.Pipelines.ApplyPipeline(s.t.Context(), connect.NewRequest(&weirv1.ApplyPipelineRequest{Namespace: e2e.Namespace, File: p.file}))
	if err != nil {
		s.t.Fatal(err)
	}
	if was, is := before.GetPipeline().GetRevision(), r.Msg.GetPipeline().GetRevision(); !r.Msg.GetUnchanged() || is > was+1 { // the migration can add one
		s.t.Errorf("the file of pipeline %s is applied once more: revision %d after %d, %v", p.name, is, was, r.Msg.GetDiff())
	}
}

// letter checks that the invalid order is the only dead letter.
func (s *site) letter() {
	s.t.Helper()
	text := s.weir("", "deadletter", "list", "totals", "-o", "json")
	if strings.Count(text, `"reason"`) != 1 || !strings.Contains(text, "amount") {
		s.t.Errorf("the dead letters are\n%s", text)
	}
}

// tokens are created by one version and presented to another.
type tokens struct{ Reader, Revoked string }

func (s *site) makeTokens() (t tokens) {
	s.t.Helper()
	t.Reader = strings.TrimSpace(s.weir("", "token", "create", "--role", "read"))
	t.Revoked = strings.TrimSpace(s.weir("", "token", "create", "--role", "read"))
	s.weir("", "token", "revoke", strings.Split(t.Revoked, "_")[1])
	return t
}

func (s *site) check(t tokens) {
	s.t.Helper()
	admin := s.token
	defer func() { s.token = admin }()
	s.token = t.Reader
	s.weir("", "topic", "list")
	if _, err := s.try("", "topic", "create", "more"); err == nil || !strings.Contains(err.Error(), "has the role read") {
		s.t.Errorf("a token to read creates a topic: %v", err)
	}
	s.token = t.Revoked
	if _, err := s.try("", "topic", "list"); err == nil || !strings.Contains(err.Error(), "was revoked") {
		s.t.Errorf("a revoked token: %v", err)
	}
}

// savepoint creates a savepoint and returns its ID.
func (s *site) savepoint(pipeline string) string {
	s.t.Helper()
	var made struct{ ID string }
	if err := json.Unmarshal([]byte(s.weir("", "savepoint", "create", pipeline, "-o", "json")), &made); err != nil {
		s.t.Fatal(err)
	}
	return made.ID
}

// startFrom creates a new part from a savepoint, with new, empty topics.
func (s *site) startFrom(p *part, savepoint string) {
	s.t.Helper()
	s.makeTopics(p)
	s.weir(p.file, "pipeline", "apply", "-", "--from-savepoint", savepoint, "--positions", "start")
}
