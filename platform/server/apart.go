package server

import (
	"context"
	"fmt"
	"strings"

	"github.com/weirstream/weir/platform/protocol/rpc"
)

// apartHint is what several controllers want.
const apartHint = "start every controller with the same values for --nats and --blob, or create a cluster with weir cluster init"

// apart names what this controller has for itself although it is one of several:
// another that leads after it does not find it. It is not refused, since the
// catalog holds, and a cluster is moved to a common log and store one step at a time.
func (c *controllerRole) apart() string {
	var own []string
	if c.broker.singleNATS() {
		own = append(own, "NATS server (--nats)")
	}
	if c.options.BlobURL == "" {
		own = append(own, "object store (--blob)")
	}
	if len(own) == 0 {
		return ""
	}
	return fmt.Sprintf("each controller has its own %s: topics and state become unavailable when the leader changes, and are lost permanently "+
		"if the machine fails", strings.Join(own, " and "))
}

// warnApart says at the start what the doctor says later.
func (c *controllerRole) warnApart() {
	if text := c.apart(); text != "" && (len(c.options.RaftPeers) > 1 || c.options.AwaitJoin) {
		c.log().Warn(text, "hint", apartHint)
	}
}

func (c *controllerRole) checkApart() rpc.Check {
	return rpc.Check{Name: "controllers", Do: func(context.Context) ([]rpc.Finding, error) {
		members, err := c.raft.Members()
		if err != nil {
			return nil, err
		}
		if text := c.apart(); text != "" && len(members) > 1 {
			return []rpc.Finding{{Severity: rpc.Error, Text: text, Hint: apartHint}}, nil
		}
		return []rpc.Finding{{Severity: rpc.OK, Text: fmt.Sprintf("%d", len(members))}}, nil
	}}
}
