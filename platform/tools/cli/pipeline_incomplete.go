package cli

import (
	"fmt"
	"slices"
	"strings"

	"connectrpc.com/connect"
	"github.com/spf13/cobra"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
)

func (a *app) pipelineAcknowledge() *cobra.Command {
	return &cobra.Command{
		Use: "acknowledge NAME", Aliases: []string{"ack"}, Short: "Accept the rows that are missing from views and sinks",
		Long: `Stop reporting the late rows, input gaps, expired dead letters, diverged sinks and
changes without a backfill that a pipeline has had so far. The results do not change, and
later omissions are reported again.

Dead letters that are still stored are reported until you replay or delete them.`,
		Example:           "  weir pipeline acknowledge flights",
		Args:              names("NAME"),
		ValidArgsFunction: a.completeName(pipelineNames),
		RunE: a.call(func(cmd *cobra.Command, c *clients, args []string) error {
			r, err := c.pipelines.AcknowledgeIncomplete(cmd.Context(), connect.NewRequest(&weirv1.AcknowledgeIncompleteRequest{Namespace: a.namespace, Name: args[0]}))
			if err != nil {
				return err
			}
			a.confirm("acknowledged the missing rows of pipeline %s", args[0])
			a.warnIncomplete(r.Msg.GetRemaining())
			return nil
		}),
	}
}

func (a *app) warnIncomplete(results []*weirv1.IncompleteResult) {
	for _, r := range results {
		fmt.Fprintf(a.env.Stderr, "warning: %s; run weir why %s\n", r.GetMessage(), r.GetPipeline())
	}
}

func anyIncomplete(list []*weirv1.Pipeline) bool {
	return slices.ContainsFunc(list, func(p *weirv1.Pipeline) bool { return len(p.GetIncomplete()) > 0 })
}

// incompleteNames lists the incomplete results of a pipeline, each with the sum of its counts.
func incompleteNames(p *weirv1.Pipeline) string {
	var out []string
	for _, r := range p.GetIncomplete() {
		switch n := r.GetDeadLetters() + r.GetLateRows() + max(r.GetInputGaps(), r.GetSkippedMessages()); {
		case r.GetUnknown():
			out = append(out, "(unknown)")
		case n > 0:
			out = append(out, fmt.Sprintf("%s (%s)", r.GetName(), count(n)))
		default:
			out = append(out, r.GetName())
		}
	}
	return strings.Join(out, ", ")
}
