package e2e

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/weirstream/weir/platform/base/failpoint"
	"github.com/weirstream/weir/platform/base/testseed"
	"github.com/weirstream/weir/platform/store/objects"
)

// projectTrial edits a generated project on a server that is killed at the steps of its change sets.
type projectTrial struct {
	*testing.T
	designer
	setup      Setup
	dir, traps string
	current    design
	history    []design // by applied change set of the project
	events     []pair
}

func TestEditedProjectsEqualAFreshDeployment(t *testing.T) {
	t.Parallel()
	size, rounds := testseed.Size(8, 20), testseed.Size(8, 20)
	p := newProjectTrial(t)
	var first design
	for range size {
		first = p.insert(first, len(first))
	}
	p.deploy(first, "apply")
	for round := range rounds {
		p.publish(5)
		p.awaitModel()
		next, edits := p.current, []string{}
		for range 1 + p.IntN(3) {
			var edit string
			next, edit = p.edit(next)
			edits = append(edits, edit)
		}
		switch choice, at := p.IntN(8), p.IntN(len(p.current)); {
		case choice == 0 && len(p.history) > 1:
			t.Logf("round %d: roll back", round)
			p.deploy(p.history[len(p.history)-2], "rollback")
		case choice == 1 && p.current.isRead(p.current[at].name):
			t.Logf("round %d: drop %s, which is read", round, p.current[at].name)
			p.expectRefusal(slices.Delete(slices.Clone(p.current), at, at+1))
		case choice <= 3 && p.current[at].kind == plainView:
			t.Logf("round %d: replace %s with a statement", round, p.current[at].name)
			p.replaceView(at)
		default:
			t.Logf("round %d: %s", round, strings.Join(edits, ", "))
			p.deploy(next, "apply")
		}
	}
	p.publish(5)
	p.awaitModel()
}

func newProjectTrial(t *testing.T) *projectTrial {
	p := &projectTrial{T: t, designer: designer{Rand: rand.New(rand.NewPCG(testseed.Next(t), 0))}, dir: t.TempDir(), traps: t.TempDir()}
	var err error
	if p.setup, err = NewSetup(built.binary, t.TempDir()); err != nil {
		t.Fatal(err)
	}
	p.setup.Args = []string{"--slots", "256"}
	start := func() (*Process, error) { return p.setup.Start(t.Context(), failpoint.TrapDirVar+"="+p.traps) }
	server, err := start()
	if err != nil {
		t.Fatal(err)
	}
	var supervisor sync.WaitGroup
	supervisor.Go(func() {
		for server != nil {
			select {
			case <-t.Context().Done():
				server.Kill()
				return
			case <-server.Ended():
				if !server.Killed() {
					t.Error("the server has exited")
					return
				}
				server, _ = start() // it can be killed while it starts
			}
		}
	})
	t.Cleanup(func() {
		supervisor.Wait()
		if (&world{setup: p.setup}).logOnFailure(t); t.Failed() {
			t.Log(p.current.files())
		}
	})
	return p
}

// weir runs a command, and returns its output and exit code.
func (p *projectTrial) weir(stdin string, args ...string) (string, int) {
	ctx, cancel := context.WithTimeout(p.Context(), 2*patience)
	defer cancel()
	out, err := p.setup.Weir(ctx, strings.NewReader(stdin), args...)
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		return out + err.Error(), exit.ExitCode()
	}
	return out, 0
}

// insist repeats a command that a kill can interrupt.
func (p *projectTrial) insist(args ...string) string {
	p.Helper()
	for deadline := time.Now().Add(2 * patience); ; time.Sleep(100 * time.Millisecond) {
		out, code := p.weir("", args...)
		if code == 0 {
			return out
		}
		if code == 4 || time.Now().After(deadline) || strings.Contains(out, "was not applied") || strings.Contains(out, "has switched, but") {
			list, _ := p.weir("", "changeset", "list")
			pipelines, _ := p.weir("", "pipeline", "list")
			p.Fatal(out, "\n", list, pipelines)
		}
	}
}

func (p *projectTrial) decode(into any, args ...string) {
	p.Helper()
	if err := json.Unmarshal([]byte(p.insist(append(args, "-o", "json")...)), into); err != nil {
		p.Fatal(err)
	}
}

func (p *projectTrial) write(d design) {
	old, _ := filepath.Glob(filepath.Join(p.dir, "*"))
	for _, file := range old {
		os.Remove(file)
	}
	for name, text := range d.files() {
		if err := os.WriteFile(filepath.Join(p.dir, name), []byte(text), 0o600); err != nil {
			p.Fatal(err)
		}
	}
}

func (p *projectTrial) publish(n int) {
	var lines string
	for range n {
		e := pair{p.Int64N(12), p.Int64N(100)}
		p.events, lines = append(p.events, e), lines+fmt.Sprintf("{\"k\":%d,\"v\":%d}\n", e.k, e.v)
	}
	if out, code := p.weir(lines, "topic", "publish", "events", "--file", "-"); code != 0 {
		p.Fatal(out)
	}
}

// read returns the rows of relations from one query, in the form of design.rows.
func (p *projectTrial) read(names []string) ([]string, error) {
	var selects []string
	for _, name := range names {
		selects = append(selects, fmt.Sprintf("SELECT CAST('%s' AS STRING) AS name, k, v FROM %[1]s", name))
	}
	return sqlOverHTTP(p.setup.URL(), strings.Join(selects, " UNION ALL "))
}

// sqlOverHTTP returns the sorted rows of a query, with spaces between their values.
func sqlOverHTTP(url, sql string) (lines []string, _ error) {
	request, _ := json.Marshal(map[string]string{"sql": sql})
	r, err := http.Post(url+"/v1/sql", "application/json", bytes.NewReader(request))
	if err != nil {
		return nil, err
	}
	defer r.Body.Close()
	body, _ := io.ReadAll(r.Body)
	var result struct{ Rows [][]any }
	d := json.NewDecoder(bytes.NewReader(body))
	if d.UseNumber(); d.Decode(&result) != nil || r.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("%s: %s", r.Status, body)
	}
	for _, row := range result.Rows {
		lines = append(lines, strings.TrimSpace(fmt.Sprintln(row...)))
	}
	slices.Sort(lines)
	return lines, nil
}

func rowsOf(lines, names []string) []string {
	return slices.DeleteFunc(lines, func(line string) bool { return !slices.Contains(names, strings.Fields(line)[0]) })
}

func (p *projectTrial) awaitModel() {
	p.Helper()
	for _, r := range p.current {
		names := []string{r.name}
		want := rowsOf(p.current.rows(p.events), names)
		for deadline := time.Now().Add(patience); ; time.Sleep(50 * time.Millisecond) {
			got, err := p.read(names)
			if err == nil && slices.Equal(got, want) {
				break
			}
			if time.Now().After(deadline) {
				p.Fatalf("%s: error %v\n got %q\nwant %q\n%s", r.name, err, got, want, p.insist("pipeline", "list"))
			}
		}
	}
}

// disturb runs a change to the next design while the server can be killed, and while either records arrive or views are read.
func (p *projectTrial) disturb(next design, change func()) {
	steps := []string{failpoint.ChangeSetBegun, failpoint.WayMade, failpoint.BackfillPaused, failpoint.NameTaken, failpoint.DifferenceEmitted, failpoint.CheckpointCommit}
	views, done := sharedViews(p.current, next), make(chan struct{})
	reads := 0
	step := func() {
		views := views
		if reads++; reads%2 == 0 { // a single view is read without waiting for the others
			views = views[reads/2%len(views):][:1]
		}
		before, after := rowsOf(p.current.rows(p.events), views), rowsOf(next.rows(p.events), views)
		if got, err := p.read(views); err == nil && !slices.Equal(got, before) && !slices.Equal(got, after) {
			p.Errorf("a query has mixed versions:\n   got %q\nbefore %q\n after %q", got, before, after)
			<-done
		}
	}
	switch choice := p.IntN(3); {
	case len(views) == 0:
		step = func() {}
	case choice == 0:
		trap := filepath.Join(p.traps, steps[p.IntN(len(steps))])
		p.Log("kill at", filepath.Base(trap))
		os.WriteFile(trap, nil, 0o600)
		defer p.insist("topic", "list")
		defer os.Remove(trap)
	case choice == 1:
		values := &projectTrial{T: p.T, setup: p.setup, designer: designer{Rand: rand.New(rand.NewPCG(p.Uint64(), 0))}}
		step = func() { values.publish(1) }
		defer func() { p.events = append(p.events, values.events...) }()
	}
	var background sync.WaitGroup
	defer background.Wait()
	defer close(done)
	background.Go(func() {
		for {
			select {
			case <-done:
				return
			case <-time.After(50 * time.Millisecond):
				step()
			}
		}
	})
	change()
}

type pipelineVersion struct {
	Name, UID string
	Revision  int
}

func (p *projectTrial) versions() map[string]pipelineVersion {
	var list []pipelineVersion
	p.decode(&list, "pipeline", "list")
	byName := map[string]pipelineVersion{}
	for _, v := range list {
		byName[v.Name] = v
	}
	return byName
}

type changeSetEntry struct {
	ID             int
	Project, State string
}

func (p *projectTrial) changeSets() (list []changeSetEntry) {
	p.decode(&list, "changeset", "list")
	return list
}

// deploy applies a design or rolls back to it, and checks that each pipeline was treated as the plan has predicted.
func (p *projectTrial) deploy(next design, command string) {
	p.write(next)
	var plan struct {
		Objects []struct {
			Kind, Name, Outcome string
			Losses              []string
		}
	}
	p.decode(&plan, "diff", p.dir)
	args, outcomes, changes := []string{command, p.dir}, map[string]string{}, false
	for _, o := range plan.Objects {
		if changes = changes || o.Outcome != "unchanged"; o.Kind == "pipeline" {
			outcomes[o.Name] = o.Outcome
		}
		if len(o.Losses) > 0 && (o.Kind != "topic" || o.Outcome != "dropped") {
			p.Fatalf("%s %s has losses: %q", o.Kind, o.Name, o.Losses)
		}
		args = append(args, "--accept-loss", o.Name)
	}
	if command == "rollback" { // the same target if it has to be repeated
		applied := slices.DeleteFunc(p.changeSets(), func(c changeSetEntry) bool { return c.Project == "" })
		args = append(args, "--to", fmt.Sprint(applied[1].ID))
	}
	before := p.versions()
	p.disturb(next, func() { p.insist(args...) })
	if p.current = next; changes {
		p.history = append(p.history, next)
	}
	after := p.versions()
	for name, outcome := range outcomes {
		was, is := before[name], after[name]
		if !map[string]bool{
			"unchanged": was == is, "created": was.UID == "" && is.UID != "", "dropped": is.UID == "",
			"updated": was.UID == is.UID && was.Revision < is.Revision, "rebuilt": was.UID != is.UID && is.UID != "",
		}[outcome] {
			p.Fatalf("pipeline %s was to be %s, but went from %v to %v", name, outcome, was, is)
		}
	}
	p.expectNoDifference()
}

func (p *projectTrial) expectNoDifference() {
	p.Helper()
	if out := p.insist("diff", p.dir); !strings.Contains(out, "would not change") {
		p.Fatalf("the deployed project differs from its files:\n%s", out)
	}
}

func (p *projectTrial) expectRefusal(invalid design) {
	p.write(invalid)
	before := fmt.Sprint(p.versions(), p.changeSets())
	if out, code := p.weir("", "apply", p.dir); code != 4 || before != fmt.Sprint(p.versions(), p.changeSets()) {
		p.Fatalf("exit code %d, expected a refusal without changes: %s", code, out)
	}
	p.write(p.current)
	p.expectNoDifference()
}

func (p *projectTrial) replaceView(at int) {
	next := slices.Clone(p.current)
	next[at].n, next[at].swapsColumns = 2+(next[at].n-1)%6, p.IntN(2) == 0
	p.disturb(next, func() {
		p.insist("sql", "-e", strings.Replace(next[at].statements(), "CREATE", "CREATE OR REPLACE", 1))
	})
	p.current = next
	p.write(next)
	p.expectNoDifference()
}

func TestAFailedRevisionRollsBackItsProject(t *testing.T) {
	w, dir := alone(t), t.TempDir()
	weir := func(stdin string, args ...string) string {
		return fmt.Sprintln(w.setup.Weir(within(t, patience), strings.NewReader(stdin), args...))
	}
	await := func(want string, args ...string) {
		t.Helper()
		for ctx, got := within(t, patience), ""; !strings.Contains(got, want); {
			if got = weir("", args...); pause(ctx, pollEvery) != nil {
				t.Fatalf("%v: got %s, want %s", args, got, want)
			}
		}
	}
	deploy := func(names, topics, aggregate string) {
		t.Helper()
		w.pushGuest(t, "names.txt", names)
		for name, text := range map[string]string{
			"weir-project.yaml": "project: shop\nfiles: [a.yaml, b.sql]\ntopics: {events: {partitions: 1}, named: {}" + topics + "}",
			"a.yaml": `{pipeline: a, module: guest, checkpoint: {interval: 100ms}, sources: {in: {topic: events, format: json, columns: "key:int64,value:int64,pad:utf8"}},
				operators: {named: {function: named, input: in}}, sinks: {out: {topic: named, input: named, format: json}}}`,
			"b.sql": "CREATE TABLE events (`value` BIGINT) WITH ('connector' = 'topic', 'topic' = 'events', 'format' = 'json');" +
				"CREATE MATERIALIZED VIEW total AS SELECT " + aggregate + "(`value`) AS n FROM events",
		} {
			os.WriteFile(filepath.Join(dir, name), []byte(strings.ReplaceAll(text, "\t", " ")), 0o600)
		}
		if out := weir("", "apply", dir); !strings.Contains(out, "<nil>") {
			t.Fatal(out)
		}
	}
	total := []string{"sql", "-o", "csv", "-e", "SELECT * FROM total"}
	deploy("ada grace", "", "SUM")
	weir(`{"key":1,"value":3,"pad":""}`, "topic", "publish", "events")
	await("n\n3", total...)
	await("}", "topic", "read", "named", "--from", "start", "--until-end")

	deploy(" ", ", extra: {}", "MAX") // without names, the function divides by zero
	var first string                  // the files of the first change set, which are unavailable for a while
	filepath.WalkDir(w.setup.Dir, func(path string, _ os.DirEntry, _ error) error {
		if b, _ := os.ReadFile(path); strings.Contains(path, objects.Files) && strings.Contains(string(b), "a.yaml") && strings.Contains(string(b), "SUM(") {
			first = path
		}
		return nil
	})
	if err := os.Rename(first, filepath.Join(dir, "away")); err != nil {
		t.Fatal(err)
	}
	weir(`{"key":2,"value":4,"pad":""}`, "topic", "publish", "events")
	for ctx, log := within(t, patience), []byte(nil); !strings.Contains(string(log), "failed to roll back a project"); {
		if log, _ = os.ReadFile(filepath.Join(w.setup.Dir, "server.log")); pause(ctx, pollEvery) != nil {
			t.Fatal("the rollback has not failed")
		}
	}
	os.Rename(filepath.Join(dir, "away"), first)
	await("n\n7", total...)
	await("has already rolled back project shop automatically", "rollback", dir, "--dry-run")
	await("extra", "topic", "list")
}

func TestAReplacedViewAndItsReaderSwitchThroughKills(t *testing.T) {
	t.Parallel()
	p := newProjectTrial(t)
	p.insist("topic", "create", "events")
	replace := func(sqlType string, factor int) {
		p.insist("sql", "-e", fmt.Sprintf("CREATE OR REPLACE MATERIALIZED VIEW sums AS SELECT k, CAST(%d * SUM(v) AS %s) AS v FROM events GROUP BY k", factor, sqlType))
	}
	p.insist("sql", "-e", "CREATE TABLE events (k BIGINT, v BIGINT) WITH ('connector' = 'topic', 'topic' = 'events', 'format' = 'json')")
	replace("BIGINT", 1)
	p.insist("sql", "-e", "CREATE MATERIALIZED VIEW total AS SELECT SUM(v) AS v FROM sums")
	for i, step := range []string{failpoint.ChangeSetBegun, failpoint.WayMade, failpoint.BackfillPaused, failpoint.NameTaken} {
		p.publish(5)
		trap := filepath.Join(p.traps, step)
		os.WriteFile(trap, nil, 0o600)
		replace([]string{"INT", "BIGINT"}[i%2], i+2) // the reader has to follow the type
		if _, err := os.Stat(trap); err == nil {
			t.Fatalf("the server was not killed at %s", step)
		}
		p.publish(5)
		want := int64(0)
		for _, e := range p.events {
			want += e.v * int64(i+2)
		}
		if got := p.insist("sql", "--after", "now", "-o", "csv", "-e", "SELECT v, (SELECT SUM(v) FROM sums) AS sums FROM total"); !strings.Contains(got, fmt.Sprintf("\n%d,%[1]d\n", want)) {
			t.Fatalf("%s: got %s, want %d", step, got, want)
		}
	}

	p.insist("sql", "-e", "CREATE VIEW plain AS SELECT * FROM total")
	os.WriteFile(filepath.Join(p.traps, failpoint.ChangeSetBegun), nil, 0o600)
	p.weir("", "sql", "-e", "DROP TABLE events CASCADE") // the server completes it after the kill
	for deadline := time.Now().Add(patience); len(p.versions()) > 0 || strings.Contains(p.insist("sql", "-e", "SHOW VIEWS"), "plain"); time.Sleep(pollEvery) {
		if time.Now().After(deadline) {
			t.Fatal(p.versions(), p.insist("sql", "-e", "SHOW VIEWS"))
		}
	}
}
