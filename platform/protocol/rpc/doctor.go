package rpc

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/weirstream/weir/platform/base/auth"
	"github.com/weirstream/weir/platform/control/controller"
	"github.com/weirstream/weir/platform/service/topics"
	"github.com/weirstream/weir/platform/store/blob"
	"github.com/weirstream/weir/platform/topics/embednats"
	"github.com/weirstream/weir/platform/topics/jetstream"
	"github.com/weirstream/weir/platform/topics/jsdomain"
	"github.com/weirstream/weir/raftmeta"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// Bounds of the doctor's checks.
const (
	fullPercent      = 90 // of a store, from which on there is a warning
	clockTolerance   = 2 * time.Second
	maxFindingsShown = 20 // of one check
)

const fullHint = "reduce topic retention with weir topic set NAME --max-age or --max-bytes, or give NATS more storage (for the embedded server, " +
	"free up space in the data directory); no restart is required"

// minPayload is the max_payload that NATS has by default, for which the sizes of frames are chosen.
const minPayload = 1 << 20

// CheckNATS looks at the server's version and how full its store is. trouble is
// what the embedded server says of streams that refuse messages, space what they take
// there and may take; 0: it is not known.
func CheckNATS(conn *nats.Conn, trouble func() string, space func() (used, limit int64)) Check {
	return Check{Name: "nats", Do: func(ctx context.Context) ([]Finding, error) {
		if text := trouble(); text != "" {
			return []Finding{{Error, text, fullHint}}, nil
		}
		version := conn.ConnectedServerVersion()
		if err := embednats.CheckVersion(version); err != nil {
			return []Finding{{Error, err.Error(), "upgrade the NATS server"}}, nil //nolint:nilerr // the error is the finding
		}
		js, err := jsdomain.New(conn)
		if err != nil {
			return nil, err
		}
		account, err := js.AccountInfo(ctx)
		if err != nil {
			return []Finding{{Error, "JetStream is not responding: " + err.Error(), "enable JetStream for Weir's account, and check the NATS server's log; if JetStream is behind a leaf node, check --nats-domain"}}, nil //nolint:nilerr // the error is the finding
		}
		text := fmt.Sprintf("version %s, %s, %d bytes stored", version, plural(account.Streams, "stream"), account.Store)
		limit := account.Limits.MaxStore
		if _, most := space(); most > 0 {
			limit = most
		} else if err := jetstream.ProbeStorage(ctx, conn); errors.Is(err, jetstream.ErrFull) {
			return []Finding{{Error, text + ": " + err.Error(), fullHint}}, nil
		}
		if payload := conn.MaxPayload(); payload < minPayload {
			return []Finding{{Warning, fmt.Sprintf("%s; max_payload is only %d bytes, so larger records are rejected", text, payload), "set max_payload to at least 1MB on every NATS server"}}, nil
		}
		if limit > 0 {
			text += fmt.Sprintf(" of %d", limit)
			if account.Store > uint64(limit)/100*fullPercent {
				return []Finding{{Warning, text, "when the limit is reached, all topics reject writes; reduce retention (weir topic set NAME --max-age or --max-bytes), delete " +
					"topics, or raise the limit (--nats-max-bytes for the embedded NATS server)"}}, nil
			}
		}
		return []Finding{{OK, text, ""}}, nil
	}}
}

// CheckTopics holds every topic's stream against its entry. Those of an embedded
// server have one copy, there being one server; elsewhere that is worth a word.
func CheckTopics(node *raftmeta.Node, conn *nats.Conn, embedded bool) Check {
	return Check{Name: "topics", Do: func(ctx context.Context) ([]Finding, error) {
		var found []Finding
		var single, behind []string
		count := 0
		var shortened []string
		window := jetstream.DuplicateWindow
		for t := range node.View().Topics("") {
			count++
			name := catalog.Key(t.Namespace, t.Name)
			at, err := jetstream.Check(ctx, conn, topics.Convert(t))
			switch {
			case err == nil && at.Replicas < 2:
				single = append(single, name)
			case err == nil && at.Behind > 0:
				behind = append(behind, name)
			}
			if want := min(jetstream.DuplicateWindow, cmp.Or(topics.Convert(t).MaxAge, jetstream.DuplicateWindow)); err == nil && at.DuplicateWindow > 0 && at.DuplicateWindow < want {
				shortened, window = append(shortened, name), min(window, at.DuplicateWindow)
			}
			if err == nil || len(found) >= maxFindingsShown {
				continue
			}
			f := Finding{Error, fmt.Sprintf("topic %s: %v", name, err), "revert the change to the stream, or delete and recreate the topic"}
			if errors.As(err, new(*jetstream.DamageError)) {
				continue // the check of the stored data reports it
			}
			if errors.Is(err, jetstream.ErrNoTopic) {
				f.Hint = "restore the stream from a backup, or restart the server to create an empty stream; pipelines that read the topic will " +
					"then report the data loss"
			}
			found = append(found, f)
		}
		if !embedded && len(single) > 0 {
			found = append(found, Finding{Warning, some(single) + ": only one replica, so a disk failure loses the data", "if the NATS cluster has three servers, add replicas: nats stream edit STREAM --replicas 3"})
		}
		if len(behind) > 0 {
			found = append(found, Finding{Warning, some(behind) + ": a replica is unreachable or lagging", "check the servers of the NATS cluster: nats server report jetstream"})
		}
		if len(shortened) > 0 {
			found = append(found, Finding{Warning, fmt.Sprintf("%s: the duplicate window is only %s, so a later retry with the same Nats-Msg-Id or function idempotency key is stored again", some(shortened), window),
				"retry within that time, or raise the duplicate_window limit of the NATS servers and run: nats stream edit STREAM --dupe-window 2m"})
		}
		if len(found) == 0 {
			found = []Finding{{OK, plural(count, "topic") + ", each with a matching stream", ""}}
		}
		return found, nil
	}}
}

// mostNamed are named of many pipelines.
const mostNamed = 3

func named(names []string) string {
	if more := len(names) - mostNamed; more > 1 {
		return fmt.Sprintf("%s and %d more", strings.Join(names[:mostNamed], ", "), more)
	}
	return strings.Join(names, ", ")
}

// some names the first of many topics.
func some(names []string) string {
	if len(names) == 1 {
		return "topic " + names[0]
	}
	return fmt.Sprintf("%d topics, such as %s", len(names), names[0])
}

// CheckBlobs writes, reads and deletes a small object.
func CheckBlobs(blobs blob.Store, where string) Check {
	return Check{Name: "blobs", Do: func(ctx context.Context) ([]Finding, error) {
		begun := time.Now()
		if err := blob.Probe(ctx, blobs); err != nil {
			return []Finding{{Error, fmt.Sprintf("%s: %v", where, err), "until the store is available, checkpoints and exactly-once output stall; the checkpoint log delays this by up to a minute"}}, nil
		}
		text := fmt.Sprintf("%s completed a write, a read and a delete in %s", where, time.Since(begun).Round(time.Millisecond))
		if honored, err := blob.HonorsConditions(ctx, blobs); err == nil && !honored {
			return []Finding{{Warning, text + ", but it ignores conditional writes", "use a store that supports If-None-Match, or make sure that no second cluster starts with the same --blob URL"}}, nil
		}
		return []Finding{{OK, text, ""}}, nil
	}}
}

// CheckPipelines reports pipelines that have failed, keep restarting, cannot start, cannot reach an external system or
// cannot complete checkpoints. A checkpoint problem is only a warning unless stuck also reports it.
func CheckPipelines(node *raftmeta.Node, stuck func(uid string) string, problem, waitsFor, outage func(*catalog.Pipeline) string) Check {
	return Check{Name: "pipelines", Do: func(context.Context) ([]Finding, error) {
		var found []Finding
		count := 0
		for p := range node.View().Pipelines("") {
			count++
			name := catalog.Key(p.Namespace, p.Name)
			if len(found) >= maxFindingsShown {
				continue
			}
			if p.Job.State == catalog.JobFailed {
				text := fmt.Sprintf("pipeline %s failed", name)
				if p.Job.Error != nil {
					text += ": " + p.Job.Error.Text
				}
				found = append(found, Finding{Error, text, "weir pipeline status " + p.Name + " shows how to fix it"})
			}
			if why := outage(p); why != "" {
				found = append(found, Finding{Warning, fmt.Sprintf("pipeline %s: %s", name, why), "the pipeline keeps retrying; weir why " + p.Name + " shows details"})
			}
			if why := waitsFor(p); why != "" {
				found = append(found, Finding{Error, fmt.Sprintf("pipeline %s is waiting to start: %s", name, why), "the pipeline starts automatically when capacity is available"})
			}
			if why := problem(p); why != "" {
				severity := Warning
				if stuck(p.UID) != "" {
					severity = Error
				}
				found = append(found, Finding{severity, fmt.Sprintf("pipeline %s: %s", name, why), "output is delayed until checkpoints complete; weir why " + p.Name + " shows the cause"})
			}
		}
		if len(found) == 0 {
			found = []Finding{{OK, plural(count, "pipeline"), ""}}
		}
		return found, nil
	}}
}

// CheckRaft looks at the catalog's log and its members.
func CheckRaft(node *raftmeta.Node) Check {
	return Check{Name: "catalog", Do: func(context.Context) ([]Finding, error) {
		if err := node.Err(); err != nil {
			return []Finding{{Error, "the catalog on this node has stopped working: " + err.Error(), "restart the server; if the error recurs, restore a backup"}}, nil //nolint:nilerr // the error is the finding
		}
		var removed *raftmeta.RemovedError
		if errors.As(node.Removed(), &removed) {
			return []Finding{{Error, removed.Error(), removed.Hint()}}, nil
		}
		leader, _ := node.Leader()
		if leader == "" {
			return []Finding{{Error, "no leader is known: changes and checkpoints cannot be committed", "start the other controllers, or check that they can reach each other; if a majority is permanently lost, see weir " +
				"controller recover --help"}}, nil
		}
		members, err := node.Members()
		if err != nil {
			return nil, err
		}
		voters := 0
		var silent []Finding
		for _, m := range members {
			if m.Voter {
				voters++
			}
			if !m.Silent.IsZero() {
				silent = append(silent, Finding{Error, fmt.Sprintf("controller %s at %s has not responded for %s", m.ID, m.Address, time.Since(m.Silent).Round(time.Second)),
					"restart or replace the controller; see docs/operate/controller-recovery.md"})
			}
		}
		text := fmt.Sprintf("leader %s, %d of %d members are voters, catalog revision %d, catalog format %d", leader, voters, len(members), node.View().Revision, node.View().Settings.Level)
		if node.View().Settings.Level < catalog.Format {
			silent = append(silent, Finding{Warning, "the upgrade of the cluster is not complete, so pipelines cannot be changed", "upgrade and start all controllers and workers; the leader's server log names them"})
		}
		if voters == 2 {
			return append(silent, Finding{Warning, text, "a cluster with two voters stops if either one fails; add a third voter or remove one"}), nil
		}
		return append(silent, Finding{OK, text, ""}), nil
	}}
}

// CheckWorkers names the workers that were lost and have not come back.
func CheckWorkers(node *raftmeta.Node, lost func() []controller.Lost) Check {
	return Check{Name: "workers", Do: func(context.Context) ([]Finding, error) {
		var found []Finding
		for _, l := range lost() {
			text := fmt.Sprintf("worker %s on %s was lost at %s: %s", l.ID, l.Node, l.At.UTC().Format(time.RFC3339), l.Reason)
			if len(l.Held) > 0 {
				text += "; it was running tasks of " + named(l.Held)
			}
			found = append(found, Finding{Warning, text, "check the machine and restart the worker with the same --id; its tasks were moved to other workers if slots were free " +
				"(see weir pipeline list)"})
		}
		if len(found) == 0 {
			count := 0
			for range node.View().Workers() {
				count++
			}
			found = []Finding{{OK, plural(count, "worker") + ", none lost", ""}}
		}
		return found, nil
	}}
}

// CheckClock looks whether the clock ran back behind what the catalog has recorded.
func CheckClock(node *raftmeta.Node, clock func() time.Time) Check {
	return Check{Name: "clock", Do: func(context.Context) ([]Finding, error) {
		newest := int64(0)
		for p := range node.View().Pipelines("") {
			newest = max(newest, p.Current.Applied, p.Job.Since)
			if p.Job.Last != nil {
				newest = max(newest, p.Job.Last.Time)
			}
		}
		for t := range node.View().Topics("") {
			newest = max(newest, t.Created)
		}
		now := clock()
		if ahead := time.UnixMicro(newest).Sub(now); ahead > clockTolerance {
			return []Finding{{Error, fmt.Sprintf("the system clock is %s behind the latest timestamp in the catalog", ahead.Round(time.Second)),
				"synchronize the clock (NTP); processing-time timers and windows are delayed until it catches up"}}, nil
		}
		return []Finding{{OK, now.UTC().Format(time.RFC3339), ""}}, nil
	}}
}

// Port is where a server listens, and what protects it.
type Port struct {
	Flag          string
	Address       string // empty: nowhere
	Authenticates bool
	Encrypts      bool
}

// CheckExposure warns of ports that others than this machine may reach and that are not protected.
func CheckExposure(ports []Port) Check {
	return Check{Name: "network", Do: func(context.Context) ([]Finding, error) {
		var found []Finding
		open := 0
		for _, p := range ports {
			if !auth.Exposed(p.Address) {
				continue
			}
			open++
			switch {
			case !p.Authenticates:
				found = append(found, Finding{Warning, fmt.Sprintf("%s %s is open to the network and has no authentication: every client has full access", p.Flag, p.Address),
					"listen on loopback, or on a private network for these servers"})
			case !p.Encrypts:
				found = append(found, Finding{Warning, fmt.Sprintf("%s %s is open to the network without TLS: tokens can be intercepted", p.Flag, p.Address),
					"make sure that a proxy terminates TLS and cannot be bypassed"})
			}
		}
		switch {
		case len(found) > 0:
		case open == 0:
			found = []Finding{{OK, "the server is only reachable from this machine", ""}}
		default:
			found = []Finding{{OK, "all ports that are open to the network use authentication and TLS", ""}}
		}
		return found, nil
	}}
}

// CheckDurability reports what a power failure can lose. guarantee describes a configuration without warnings.
func CheckDurability(warnings func() []string, hint, guarantee string) Check {
	return Check{Name: "durability", Do: func(context.Context) ([]Finding, error) {
		var found []Finding
		for _, w := range warnings() {
			found = append(found, Finding{Warning, w, hint})
		}
		if len(found) == 0 {
			found = []Finding{{OK, guarantee, ""}}
		}
		return found, nil
	}}
}

// plural returns a count with its noun, such as "1 topic" or "2 topics".
func plural(n int, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%d %ss", n, noun)
}
