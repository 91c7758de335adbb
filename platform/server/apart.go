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
func (s *process) apart() string {
	var own []string
	if s.singleNATS() {
		own = append(own, "NATS server (--nats)")
	}
	if s.options.BlobURL == "" {
		own = append(own, "object store (--blob)")
	}
	if len(own) == 0 {
		return ""
	}
	return fmt.Sprintf("each controller has its own %s: topics and state become unavailable when the leader changes, and are lost permanently "+
		"if the machine fails", strings.Join(own, " and "))
}

// warnApart says at the start what the doctor says later.
func (s *process) warnApart() {
	if text := s.apart(); text != "" && (len(s.options.RaftPeers) > 1 || s.options.AwaitJoin) {
		s.log().Warn(text, "hint", apartHint)
	}
}

func (s *process) checkApart() rpc.Check {
	return rpc.Check{Name: "controllers", Do: func(context.Context) ([]rpc.Finding, error) {
		members, err := s.node.Members()
		if err != nil {
			return nil, err
		}
		if text := s.apart(); text != "" && len(members) > 1 {
			return []rpc.Finding{{Severity: rpc.Error, Text: text, Hint: apartHint}}, nil
		}
		return []rpc.Finding{{Severity: rpc.OK, Text: fmt.Sprintf("%d", len(members))}}, nil
	}}
}
