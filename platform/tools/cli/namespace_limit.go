package cli

import (
	"fmt"
	"math"
	"strconv"
	"strings"

	"connectrpc.com/connect"
	"github.com/spf13/cobra"
	"google.golang.org/protobuf/proto"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"

	"github.com/weirstream/weir/platform/base/bytesize"
)

func (a *app) namespaceLimit() *cobra.Command {
	var slots, pipelines, modules uint32
	var bytes, topicBytes, memory, totalMemory, pipelineMemory, queryMemory uint64
	var share uint32
	var hosts, folders, requests string
	var unlimited bool
	cmd := &cobra.Command{
		Use: "limit NAME", Short: "Set the resource limits of a namespace",
		Long: `Set the resource limits of a namespace. Limits that you do not specify are unchanged,
and 0 removes a limit. This command requires an admin token for all namespaces. To see
the current usage, run weir namespace list.

Existing resources are not affected; only requests that would exceed a limit are
rejected. Functions that exceed --cpu are throttled. A function that exceeds --memory
fails its pipeline. When --total-memory, --pipeline-memory or --query-memory is
reached, state is spilled to disk. A pipeline or query that cannot spill its state
fails.

--hosts and --directories are allowlists for connectors. The value "any" removes the
restriction, and "none" denies all access.

--topic-bytes limits the total of the topics' --max-bytes, so every topic in the
namespace must have a size limit.`,
		Example: "  weir namespace limit team-a --slots 8 --pipelines 4\n  weir namespace limit team-a --modules 10 --bytes 200MiB\n" +
			"  weir namespace limit team-a --memory 512MiB --cpu 0.5\n" +
			"  weir namespace limit team-a --hosts 'db.example.com:5432,*.s3.eu-north-1.amazonaws.com' --directories /data/team-a\n" +
			"  weir namespace limit team-a --unlimited",
		Args:              names("NAME"),
		ValidArgsFunction: a.completeName(namespaceNames),
		RunE: a.call(func(cmd *cobra.Command, c *clients, args []string) error {
			for _, list := range []*string{&hosts, &folders} {
				if *list == "any" {
					*list = ""
				}
			}
			limits := &weirv1.NamespaceLimits{
				Slots:         given(cmd, "slots", &slots),
				Pipelines:     given(cmd, "pipelines", &pipelines),
				Modules:       given(cmd, "modules", &modules),
				ModuleBytes:   given(cmd, "bytes", &bytes),
				CpuMillicores: given(cmd, "cpu", &share),
				GuestMemory:   given(cmd, "memory", &memory),
				Hosts:         given(cmd, "hosts", &hosts),
				Directories:   given(cmd, "directories", &folders),

				TotalMemory:    given(cmd, "total-memory", &totalMemory),
				PipelineMemory: given(cmd, "pipeline-memory", &pipelineMemory),
				QueryMemory:    given(cmd, "query-memory", &queryMemory),

				TopicBytes:        given(cmd, "topic-bytes", &topicBytes),
				ReadTokenRequests: given(cmd, "read-token-requests", &requests),
			}
			named := !proto.Equal(limits, &weirv1.NamespaceLimits{})
			switch {
			case unlimited && named:
				return usageError(fmt.Errorf("--unlimited cannot be combined with other limits"), "to remove a single limit, set that limit to 0, for example --slots 0")
			case unlimited:
				limits = &weirv1.NamespaceLimits{Slots: new(uint32), Pipelines: new(uint32), Modules: new(uint32), ModuleBytes: new(uint64),
					CpuMillicores: new(uint32), GuestMemory: new(uint64), Hosts: new(string), Directories: new(string),
					TotalMemory: new(uint64), PipelineMemory: new(uint64), QueryMemory: new(uint64), TopicBytes: new(uint64)}
			case !named:
				return usageError(fmt.Errorf("no limit specified"), "usage: %s; see %s --help", cmd.UseLine(), cmd.CommandPath())
			}
			r, err := c.system.SetNamespaceLimits(cmd.Context(), connect.NewRequest(&weirv1.SetNamespaceLimitsRequest{Name: args[0], Limits: limits}))
			if err != nil {
				return fmt.Errorf("cannot set limits for namespace %q: %w", args[0], err)
			}
			a.confirm("limits of namespace %s: %s", args[0], limitsText(r.Msg.GetNamespace().GetLimits()))
			return nil
		}),
	}
	cmd.Flags().Uint32Var(&slots, "slots", 0, "maximum total slots of active pipelines")
	cmd.Flags().Uint32Var(&pipelines, "pipelines", 0, "maximum number of pipelines, running or not")
	cmd.Flags().Uint32Var(&modules, "modules", 0, "maximum number of modules")
	cmd.Flags().Var((*sizeFlag)(&bytes), "bytes", "maximum total size of all stored module versions, such as 200MiB")
	cmd.Flags().Var((*sizeFlag)(&memory), "memory", "maximum memory of functions per worker, such as 512MiB")
	cmd.Flags().Var((*sizeFlag)(&totalMemory), "total-memory", "maximum memory of all pipelines and queries per worker, such as 2GiB")
	cmd.Flags().Var((*sizeFlag)(&pipelineMemory), "pipeline-memory", "maximum memory of each pipeline per worker")
	cmd.Flags().Var((*sizeFlag)(&queryMemory), "query-memory", "maximum memory of each ad hoc query")
	cmd.Flags().Var((*shareFlag)(&share), "cpu", "maximum CPUs used by functions per worker, such as 0.5; at least 0.05")
	cmd.Flags().StringVar(&hosts, "hosts", "", "hosts that connectors can reach: comma-separated names, *.DOMAIN patterns, addresses or networks, each with an optional "+
		":PORT; or any, or none")
	cmd.Flags().StringVar(&folders, "directories", "", "server directories that connectors can read and write, comma-separated; or any, or none")
	cmd.Flags().Var((*sizeFlag)(&topicBytes), "topic-bytes", "maximum total of the size limits of all topics, such as 100GiB")
	cmd.Flags().StringVar(&requests, "read-token-requests", "", "whether queries with a read token can call models and endpoints: allow or deny")
	cmd.Flags().BoolVar(&unlimited, "unlimited", false, "remove all limits, except --read-token-requests")
	return cmd
}

// given is the flag's value if it was named.
func given[T any](cmd *cobra.Command, flag string, value *T) *T {
	if !cmd.Flags().Changed(flag) {
		return nil
	}
	return value
}

func limitsText(l *weirv1.NamespaceLimits) string {
	var list []string
	for _, e := range []struct {
		text  string
		limit uint32
	}{{"slots", l.GetSlots()}, {"pipelines", l.GetPipelines()}, {"modules", l.GetModules()}} {
		if e.limit > 0 {
			list = append(list, fmt.Sprintf("%s %d", e.text, e.limit))
		}
	}
	for _, e := range []struct {
		text  string
		limit uint64
	}{
		{"module size", l.GetModuleBytes()}, {"topic size", l.GetTopicBytes()}, {"total memory", l.GetTotalMemory()}, {"memory per pipeline", l.GetPipelineMemory()},
		{"memory per query", l.GetQueryMemory()}, {"function memory", l.GetGuestMemory()},
	} {
		if e.limit > 0 {
			list = append(list, e.text+" "+size(e.limit))
		}
	}
	if n := l.GetCpuMillicores(); n > 0 {
		list = append(list, "function CPU "+cpus(n))
	}
	if l.GetHosts() != "" {
		list = append(list, "hosts "+l.GetHosts())
	}
	if l.GetDirectories() != "" {
		list = append(list, "directories "+l.GetDirectories())
	}
	if l.GetReadTokenRequests() != "" {
		list = append(list, "read token requests "+l.GetReadTokenRequests())
	}
	if len(list) == 0 {
		return "none"
	}
	return strings.Join(list, ", ")
}

// ofLimit writes what is used, and the limit if there is one.
func ofLimit[T uint32 | uint64](used, limit T, text func(uint64) string) string {
	if limit == 0 {
		return text(uint64(used))
	}
	return text(uint64(used)) + "/" + text(uint64(limit))
}

// wholeCPU is a CPU in the unit of shares.
const wholeCPU = 1000

// cpus writes a share of a CPU.
func cpus(share uint32) string {
	return strconv.FormatFloat(float64(share)/wholeCPU, 'g', -1, 64) + " CPU"
}

// orDash writes a limit, and a dash for none.
func orDash[T uint32 | uint64](limit T, text func(T) string) string {
	if limit == 0 {
		return "-"
	}
	return text(limit)
}

// shareFlag is a share of the time of a CPU: 0.5, 2.
type shareFlag uint32

func (f *shareFlag) String() string {
	return strconv.FormatFloat(float64(*f)/wholeCPU, 'g', -1, 64)
}
func (f *shareFlag) Type() string { return "SHARE" }

func (f *shareFlag) Set(text string) error {
	v, err := strconv.ParseFloat(text, 64)
	n := math.Round(v * wholeCPU)
	if err != nil || !(n >= 0 && n <= math.MaxUint32) || n == 0 && v != 0 {
		return fmt.Errorf("invalid number of CPUs %q; use a value such as 0.5 or 2", text)
	}
	*f = shareFlag(n)
	return nil
}

// sizeFlag is a number of bytes: 4096, 64KiB, 200MiB, 2GiB.
type sizeFlag uint64

// String writes it as Set takes it, in the largest unit that it is a multiple of.
func (f *sizeFlag) String() string {
	n, unit := uint64(*f), ""
	for _, larger := range []string{"KiB", "MiB", "GiB", "TiB"} {
		if n == 0 || n%1024 != 0 {
			break
		}
		n, unit = n/1024, larger
	}
	return strconv.FormatUint(n, 10) + unit
}
func (f *sizeFlag) Type() string { return "SIZE" }

func (f *sizeFlag) Set(text string) error {
	n, ok := bytesize.Parse(text)
	if !ok {
		return fmt.Errorf("invalid size %q; use a value such as 4096, 64KiB, 200MiB or 2GiB", text)
	}
	*f = sizeFlag(n)
	return nil
}
