package cli

import (
	"fmt"
	"io"
	"strings"
	"time"

	"connectrpc.com/connect"
	"github.com/spf13/cobra"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
)

func (a *app) whyCommand() *cobra.Command {
	var o outputFormat
	cmd := &cobra.Command{
		Use: "why NAME", Aliases: []string{"diagnose"}, Short: "Diagnose why a pipeline is slow, stalled or idle",
		Long: `Diagnose why a pipeline is not making progress. Possible causes include a failure,
missing slots, an unavailable sink or remote function, a slow checkpoint, a stalled
watermark, saturated tasks, a hot key or data skew. The pipeline may also be idle or
asleep.

The command follows backpressure to the bottleneck and reports the task, partition or
key involved, when the condition began and how to fix it. The most important cause is
listed first.`,
		Example: `  weir why flights
  weir why flights -o json | jq -r '.causes[0].code'`,
		Args:              names("NAME"),
		ValidArgsFunction: a.completeName(pipelineNames),
		RunE: a.call(func(cmd *cobra.Command, c *clients, args []string) error {
			r, err := c.pipelines.ExplainPipeline(cmd.Context(), connect.NewRequest(&weirv1.ExplainPipelineRequest{Namespace: a.namespace, Name: args[0]}))
			if err != nil {
				return fmt.Errorf("cannot explain pipeline %q: %w", args[0], err)
			}
			if o == formatJSON {
				return printJSON(a.env.Stdout, r.Msg)
			}
			_, err = io.WriteString(a.env.Stdout, whyText(a.out(), r.Msg.GetCauses(), time.Now()))
			return err
		}),
	}
	outputFlag(cmd, &o, formatTable, formatJSON)
	return cmd
}

// whyText formats each cause as a paragraph.
func whyText(p paint, causes []*weirv1.Cause, now time.Time) string {
	var b strings.Builder
	for i, c := range causes {
		if i > 0 {
			b.WriteByte('\n')
		}
		b.WriteString(c.GetText() + "\n")
		if since := c.GetSince(); since != nil {
			fmt.Fprintf(&b, "%s %s, %s ago\n", p.bold("since:"), moment(since), span(max(now.Sub(since.AsTime()), 0).Round(time.Second)))
		}
		if c.GetHint() != "" {
			fmt.Fprintf(&b, "%s %s\n", p.bold("hint: "), c.GetHint())
		}
	}
	return b.String()
}
