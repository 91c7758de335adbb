package jetstream

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"strings"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nuid"

	"github.com/weirstream/weir/platform/topics/jsdomain"
)

// tracePrefix starts the subjects that receive traces. NATS requires the permission to publish to them, which Weir's user
// does not have for inboxes.
const tracePrefix = "_weir.trace."

// traceReport describes what one server would do with a message.
type traceReport struct {
	Server struct {
		Domain string `json:"domain"`
	} `json:"server"`
	Hops   int          `json:"hops"` // the number of servers to which it forwards the message
	Events []traceEvent `json:"events"`
}

type traceEvent struct {
	Type   string `json:"type"`
	Kind   int    `json:"kind"`
	To     string `json:"to"`
	Stream string `json:"stream"`
}

// event returns the zero value if the report has no event of a type.
func (r *traceReport) event(eventType string) traceEvent {
	for _, e := range r.Events {
		if e.Type == eventType {
			return e
		}
	}
	return traceEvent{}
}

func (r *traceReport) fromClient() bool {
	in := r.event("in")
	return in.Type != "" && in.Kind == 0
}

// traceMessage returns the reports of all servers that a message would reach, without delivering it.
func traceMessage(ctx context.Context, nc *nats.Conn, subject string) iter.Seq2[*traceReport, error] {
	return func(yield func(*traceReport, error) bool) {
		ctx, cancel := context.WithTimeout(ctx, apiTimeout)
		defer cancel()
		sub, err := nc.SubscribeSync(tracePrefix + nuid.Next())
		if err == nil {
			defer func() { _ = sub.Unsubscribe() }()
			err = nc.PublishMsg(&nats.Msg{Subject: subject, Header: nats.Header{"Nats-Trace-Dest": {sub.Subject}, "Nats-Trace-Only": {"true"}}})
		}
		for missing, begun := 1, false; err == nil && (missing > 0 || !begun); { // the reports arrive in any order
			var report *traceReport
			if report, err = nextReport(ctx, sub); err == nil {
				if !yield(report, nil) {
					return
				}
				missing, begun = missing+report.Hops-1, begun || report.fromClient()
			}
		}
		if err != nil {
			yield(nil, err)
		}
	}
}

func nextReport(ctx context.Context, sub *nats.Subscription) (*traceReport, error) {
	m, err := sub.NextMsgWithContext(ctx)
	if err != nil {
		return nil, err
	}
	var report traceReport
	if err := json.Unmarshal(m.Data, &report); err != nil {
		return nil, fmt.Errorf("cannot decode the message trace: %w", err)
	}
	return &report, nil
}

// ErrOtherDomain means that a topic would share its subjects, and so its records, with a topic in another JetStream domain.
var ErrOtherDomain = errors.New("the same account has a topic with that name, and each would store the other's records")

// domainTraceTimeout limits the wait for servers that do not report a trace.
const domainTraceTimeout = time.Second

// CheckDomains returns ErrOtherDomain if a reachable server of another domain stores a topic with the same name.
func CheckDomains(ctx context.Context, nc *nats.Conn, t Topic) error {
	ctx, cancel := context.WithTimeout(ctx, domainTraceTimeout)
	defer cancel()
	t = t.Normalize()
	own := cmp.Or(jsdomain.Of(nc), nc.ConnectedDomain())
	for report, err := range traceMessage(ctx, nc, t.root()+"0.k.probe") {
		if err == nil && report.Server.Domain != own && strings.HasPrefix(report.event("js").Stream, t.Stream) {
			return fmt.Errorf("JetStream domain %q of %w", report.Server.Domain, ErrOtherDomain)
		}
	}
	return nil
}
