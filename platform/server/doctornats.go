package server

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/nats-io/nats.go"

	"github.com/weirstream/weir/platform/protocol/rpc"
	"github.com/weirstream/weir/platform/service/topics"
	"github.com/weirstream/weir/platform/topics/embednats"
)

// maxTopicProbes limits the topics whose public subject the doctor subscribes to.
const maxTopicProbes = 100

// checkNATSPermissions tries every permission that the cluster requires on an external NATS server.
func (b *broker) checkNATSPermissions() rpc.Check {
	return rpc.Check{Name: "nats-access", Do: func(ctx context.Context) ([]rpc.Finding, error) {
		if b.options.natsRequiresTokens() {
			return []rpc.Finding{{Severity: rpc.OK, Text: "the NATS port authenticates its clients"}}, nil
		}
		if b.embedded != nil {
			return []rpc.Finding{{Severity: rpc.OK, Text: "the embedded NATS server has no access restrictions"}}, nil
		}
		quiet := nats.ErrorHandler(func(*nats.Conn, *nats.Subscription, error) {})
		nc, err := b.nats.connectNATS(b.options.NATSURL, "weir-doctor", quiet)
		if err != nil {
			return nil, err
		}
		defer nc.Close()
		missing, err := embednats.MissingPermissions(ctx, nc, embednats.RequiredPermissions)
		if err != nil {
			return nil, err
		}
		var found []rpc.Finding
		for _, p := range missing {
			found = append(found, rpc.Finding{Severity: rpc.Error, Text: fmt.Sprintf("the NATS user has no permission to %s, which is required for %s", p, p.Purpose),
				Hint: "grant this permission to the NATS user that Weir connects as, and reload the NATS server"})
		}
		if missing, err = embednats.MissingPermissions(ctx, nc, b.topicPermissions()); len(missing) > 0 {
			found = append(found, rpc.Finding{Severity: rpc.Warning,
				Text: fmt.Sprintf("the NATS user has no permission to subscribe to the subjects of %d topics, such as %s, so sleeping pipelines wake with a delay "+
					"when plain NATS clients publish to those topics", len(missing), missing[0].Pattern),
				Hint: "allow Weir's user to subscribe to the subject of each topic; *.* covers the topics without dots"})
		}
		if len(found) == 0 && err == nil {
			found = []rpc.Finding{{Severity: rpc.OK, Text: "the NATS user has all required permissions"}}
		}
		return found, err
	}}
}

// topicPermissions returns the subscriptions to the subjects on which plain NATS clients publish to topics.
func (b *broker) topicPermissions() []embednats.Permission {
	var permissions []embednats.Permission
	for t := range b.raft.View().Topics("") {
		public := slices.DeleteFunc(topics.Convert(t).Normalize().Subjects(), func(subject string) bool { return strings.HasPrefix(subject, "weir.") })
		if len(public) > 0 && len(permissions) < maxTopicProbes {
			permissions = append(permissions, embednats.Permission{Subscribe: true, Pattern: public[0], Probes: public})
		}
	}
	return permissions
}
