package cli

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"connectrpc.com/connect"
	"github.com/spf13/cobra"
	"google.golang.org/protobuf/types/known/timestamppb"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
)

func (a *app) usageCommand() *cobra.Command {
	var (
		since time.Duration
		o     outputFormat
	)
	cmd := &cobra.Command{
		Use: "usage", Short: "Show the resource usage of pipelines",
		Long: `Show the resource usage of pipelines: CPU time of functions and of whole tasks, calls,
records and bytes read and written, and function memory and state size over time.
Without --namespace, the report covers all namespaces and requires a token that is
valid for all of them.

Usage is aggregated per hour and retained for 35 days. The table shows totals for the
period given by --since, rounded back to the start of the hour. With -o json, each
line contains one pipeline's usage for one hour.`,
		Example: `  weir usage --since 24h
  weir usage --since 720h --namespace team-a -o json > bill.jsonl`,
		Args: names(),
		RunE: a.call(func(cmd *cobra.Command, c *clients, _ []string) error {
			if since <= 0 {
				return usageError(fmt.Errorf("--since must be positive, got %s", since), "use a duration such as --since 24h")
			}
			begin := time.Now().Add(-since)
			s, err := c.usage.ListUsage(cmd.Context(), connect.NewRequest(&weirv1.ListUsageRequest{Namespace: a.namespaceGiven(cmd), Since: timestamppb.New(begin)}))
			if err != nil {
				return fmt.Errorf("list usage: %w", err)
			}
			defer s.Close()
			total := usageTotal{}
			for s.Receive() {
				if from := s.Msg().GetFrom(); from != nil {
					total.from = from
				}
				for _, u := range s.Msg().GetUsage() {
					if o == formatJSON {
						if err := printJSONLine(a.env.Stdout, u); err != nil {
							return err
						}
						continue
					}
					total.add(u)
				}
			}
			if err := s.Err(); err != nil {
				return asked(cmd.Context(), fmt.Errorf("list usage: %w", err))
			}
			if o == formatJSON {
				return nil
			}
			if total.from != nil {
				a.confirm("since %s", moment(total.from))
			}
			return total.table().print(a.env.Stdout, a.out())
		}),
	}
	cmd.Flags().DurationVar(&since, "since", 24*time.Hour, "period to report, such as 720h")
	outputFlag(cmd, &o, formatTable, formatJSON)
	return cmd
}

// usageTotal sums the hourly usage per pipeline.
type usageTotal struct {
	from *timestamppb.Timestamp
	rows []*weirv1.Usage
	at   map[[2]string]*weirv1.Usage
}

func (t *usageTotal) add(u *weirv1.Usage) {
	key := [2]string{u.GetNamespace(), u.GetPipeline()}
	sum := t.at[key]
	if sum == nil {
		if t.at == nil {
			t.at = map[[2]string]*weirv1.Usage{}
		}
		t.at[key], t.rows = u, append(t.rows, u)
		return
	}
	sum.FunctionSeconds += u.GetFunctionSeconds()
	sum.TaskSeconds += u.GetTaskSeconds()
	sum.Calls += u.GetCalls()
	sum.Requests += u.GetRequests()
	sum.RecordsIn += u.GetRecordsIn()
	sum.RecordsOut += u.GetRecordsOut()
	sum.BytesIn += u.GetBytesIn()
	sum.BytesOut += u.GetBytesOut()
	sum.MemoryByteSeconds += u.GetMemoryByteSeconds()
	sum.StateByteSeconds += u.GetStateByteSeconds()
}

func (t *usageTotal) table() *table {
	slices.SortFunc(t.rows, func(a, b *weirv1.Usage) int {
		return cmp.Or(cmp.Compare(a.GetNamespace(), b.GetNamespace()), cmp.Compare(a.GetPipeline(), b.GetPipeline()))
	})
	out := newTable("NAMESPACE", "PIPELINE", ">FUNCTION CPU", ">TASK CPU", ">CALLS", ">REQUESTS", ">RECORDS IN", ">OUT", ">BYTES IN", ">OUT", ">MEMORY", ">STATE")
	for _, u := range t.rows {
		out.row(u.GetNamespace(), u.GetPipeline(), spent(u.GetFunctionSeconds()), spent(u.GetTaskSeconds()), count(u.GetCalls()), count(u.GetRequests()),
			count(u.GetRecordsIn()), count(u.GetRecordsOut()), size(u.GetBytesIn()), size(u.GetBytesOut()), held(u.GetMemoryByteSeconds()), held(u.GetStateByteSeconds()))
	}
	return out
}

func spent(s float64) string { return span(time.Duration(s * float64(time.Second))) }

// held formats byte-seconds in GiB-hours, the usual billing unit. Small values use smaller units.
func held(byteSeconds float64) string {
	if hours := byteSeconds / 3600; hours < 1<<30/10 {
		return size(uint64(hours)) + "·h"
	}
	return fmt.Sprintf("%.3f GiB·h", byteSeconds/(1<<30)/3600)
}
