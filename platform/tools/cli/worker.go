package cli

import (
	"context"
	"errors"
	"fmt"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"connectrpc.com/connect"
	"github.com/spf13/cobra"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/auth"
)

func (a *app) workerCommand() *cobra.Command {
	o := WorkerOptions{Log: a.env.Stderr}
	mode := ""
	cmd := &cobra.Command{
		Use:   "worker --join URL",
		Short: "Run a worker, or manage the workers of a cluster",
		Long: `Run a worker, which executes pipeline tasks for the controllers that it joins. One
controller URL is enough; the worker discovers the others. If the controllers require
authentication, pass a token with the worker role in --token or WEIR_TOKEN. The worker
prints "weir worker ID is ready at URL with N slots" when it has joined.

A worker stores only cached data. It finds NATS, the object store and the catalog
through the controllers, and exchanges records directly with other workers.

Ctrl-C drains the worker: its tasks move at a checkpoint to other workers that have
free slots. The process exits when no tasks remain or after --drain-timeout. A second
Ctrl-C or SIGKILL stops it immediately. No data is lost: the affected jobs restart on
other workers from their latest checkpoints.`,
		Example: `  weir worker --join http://127.0.0.1:7070 --slots 4
  weir worker --join http://10.0.0.5:7070,http://10.0.0.6:7070 --listen 10.0.0.9:7071 --auth on --plain-http
  weir worker list
  weir worker logs worker-node-1 --tail 50
  weir worker drain worker-node-1`,
		Args: noSuchCommand,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if len(o.Join) == 0 {
				return usageError(errors.New("--join is required"), "specify a controller, such as: weir worker --join %s", DefaultServer)
			}
			if a.env.Local.RunWorker == nil {
				return errNotBuiltIn(cmd)
			}
			if err := settleCachePercent(cmd, &o.CachePercent); err != nil {
				return err
			}
			if o.Slots < 0 {
				return usageError(fmt.Errorf("invalid --slots %d", o.Slots), "use a positive number")
			}
			o.Auth = auth.Mode(mode)
			if _, err := (auth.Protection{Listen: o.Listen, Mode: o.Auth, TLS: o.TLS.Cert != "", PlainHTTP: o.PlainHTTP}).Decide(); err != nil {
				return explain(err).as(ExitUsage)
			}
			if err := a.checkNATS(cmd, o.NATSURL, len(o.Join) > 0); err != nil {
				return err
			}
			o.Trust, o.Token = a.tls.CA, a.bearerToken()
			o.Ready = func(id, url string, slots int) {
				fmt.Fprintf(a.env.Stdout, "weir worker %s is ready at %s with %d slots\n", id, url, slots)
			}
			a.leave(cmd.Context(), &o.Leaving)
			return asked(cmd.Context(), a.env.Local.RunWorker(cmd.Context(), o))
		},
	}
	f := cmd.Flags()
	f.StringSliceVar(&o.Join, "join", nil, "comma-separated controller URLs, tried in order (required)")
	f.IntVar(&o.Slots, "slots", 0, "number of task slots on this worker (0: the number of CPUs or the container's CPU limit, at least 4)")
	f.StringVar(&o.ID, "id", "", "worker ID, stable across restarts (default: derived from the host name)")
	f.StringVar(&o.DataDir, "data-dir", "", "directory for caches (default: an unused directory in the user's cache directory)")
	f.StringVar(&o.Listen, "listen", "127.0.0.1:0", "listen address for other workers, metrics and health checks; port 0 selects a free port")
	f.StringVar(&o.Advertise, "advertise", "", "HOST:PORT at which other processes reach this one (default: --listen)")
	f.StringVar(&mode, "auth", "", "on: connections require a cluster token; off: no authentication, allowed only on loopback (default: other users of this machine require a token)")
	f.BoolVar(&o.PlainHTTP, "plain-http", false, "allow a non-loopback address without TLS, for use on a private network")
	f.StringVar(&o.TLS.Cert, "tls-cert", "", "PEM file of the worker's certificate, used as both server and client certificate")
	f.StringVar(&o.TLS.Key, "tls-key", "", "PEM file of the private key of --tls-cert")
	f.StringVar(&o.TLS.CA, "tls-client-ca", "", "PEM file of CA certificates; enables mutual TLS for incoming connections")
	f.StringVar(&o.NATSURL, "nats", "", "NATS URL, overriding the one that the controllers advertise")
	a.natsFlags(cmd, &o.NATSLogin)
	patienceFlag(cmd, &o.Leaving)
	shareCredentialsFlag(cmd, &o.ShareCredentials)
	f.IntVar(&o.EagerMiB, "eager-restore", DefaultEagerMiB, "maximum size in MiB of operator state that is restored before a task starts; larger state is loaded on demand (0: always on demand)")
	memoryFlags(cmd, &o.Memory)
	f.IntVar(&o.StateMiB, "state-memory", 0, stateMemoryUsage)
	blobCacheFlags(cmd, &o.CacheMiB, &o.CachePercent)
	f.Var((*sizeFlag)(&o.DiskBytes), "disk-limit", "size limit of the data directory, such as 20GiB; near the limit, the task with the most state on disk fails (0: none)")
	a.pushFlags(cmd, &o.Pushing)
	f.StringVar(&o.LogLevel, "log-level", "info", "log level: debug, info, warn or error")
	f.StringVar(&o.LogFormat, "log-format", "text", "log format: text or json")
	must(cmd.MarkFlagDirname("data-dir"))
	a.settings(cmd, "WEIR_WORKER_")
	cmd.AddCommand(a.workerList(), a.workerLogs(), a.workerDrain(), a.workerProvision(), a.workerYARN())
	return cmd
}

func patienceFlag(cmd *cobra.Command, l *Leaving) {
	cmd.Flags().DurationVar(&l.Patience, "drain-timeout", 30*time.Second, "how long a worker waits at shutdown for other workers to take over its tasks")
}

// leave lets a process that is told to end say what it waits for, and a second signal end the wait.
func (a *app) leave(ctx context.Context, l *Leaving) {
	l.Draining = func(jobs int) {
		if !a.quiet {
			fmt.Fprintf(a.env.Stderr, "draining: %d jobs still have tasks on this worker; press Ctrl-C again to exit immediately\n", jobs)
		}
	}
	abandon := make(chan struct{})
	l.Abandon = abandon
	context.AfterFunc(ctx, func() { // the context has taken the first signal
		again, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
		defer stop()
		<-again.Done()
		close(abandon)
	})
}

func (a *app) workerList() *cobra.Command {
	var o outputFormat
	cmd := &cobra.Command{
		Use: "list", Aliases: []string{"ls"}, Short: "List workers and their resource usage",
		Long: "List the workers of the cluster with their slots, CPU and memory usage, and pipelines.\n" +
			"The state of a worker is connected, draining, disconnected or lost. For a lost worker,\n" +
			"the list shows the pipelines that were running on it.",
		Example: "  weir worker list\n  weir worker list -o json | jq -r '.[] | select(.draining) | .id'",
		Args:    names(),
		RunE: a.call(func(cmd *cobra.Command, c *clients, _ []string) error {
			r, err := c.workers.ListWorkers(cmd.Context(), connect.NewRequest(&weirv1.ListWorkersRequest{}))
			if err != nil {
				return fmt.Errorf("list workers: %w", err)
			}
			if o == formatJSON {
				return printJSONList(a.env.Stdout, r.Msg.GetWorkers())
			}
			t := newTable("ID", "STATE", ">SLOTS", ">USED", ">CPU", ">MEMORY", "ADDRESS", "HOST", "VERSION", "PIPELINES")
			for _, w := range r.Msg.GetWorkers() {
				t.row(w.GetId(), workerState(w), fmt.Sprint(w.GetSlots()), fmt.Sprint(w.GetUsed()), processors(w), memory(w), w.GetAddress(), w.GetNode(), w.GetVersion(), some(w.GetPipelines()))
			}
			return t.print(a.env.Stdout, a.out())
		}),
	}
	outputFlag(cmd, &o, formatTable, formatJSON)
	return cmd
}

// maxNamed are shown of what a worker runs; -o json has all.
const maxNamed = 3

func some(names []string) string {
	if more := len(names) - maxNamed; more > 1 {
		return fmt.Sprintf("%s and %d more", strings.Join(names[:maxNamed], " "), more)
	}
	return strings.Join(names, " ")
}

// processors are those in use, of those that there are.
func processors(w *weirv1.Worker) string {
	if w.GetCpus() == 0 {
		return ""
	}
	return fmt.Sprintf("%.2f/%d", w.GetCpusUsed(), w.GetCpus())
}

func memory(w *weirv1.Worker) string {
	if w.GetLost() != nil {
		return ""
	}
	if w.GetMemoryBytes() == 0 || w.GetMemoryLimitBytes() == 0 {
		return size(w.GetMemoryBytes())
	}
	return size(w.GetMemoryBytes()) + "/" + size(w.GetMemoryLimitBytes())
}

func (a *app) workerLogs() *cobra.Command {
	var tail uint32
	var o outputFormat
	cmd := &cobra.Command{
		Use: "logs ID", Short: "Show the recent log of a worker",
		Long: `Show the recent log of a worker process. Each worker keeps its last 2,000 lines in
memory. For a worker that has exited, check its standard error output. To
see the logs of one pipeline across all workers, use weir pipeline logs.`,
		Example:           "  weir worker logs worker-node-1 --tail 50\n  weir worker logs worker-node-1 -o json | jq 'select(.level == \"error\")'",
		Args:              names("ID"),
		ValidArgsFunction: a.completeName(workerNames),
		RunE: a.call(func(cmd *cobra.Command, c *clients, args []string) error {
			r, err := c.workers.ReadWorkerLog(cmd.Context(), connect.NewRequest(&weirv1.ReadWorkerLogRequest{Id: args[0], Tail: tail}))
			if err != nil {
				return err
			}
			for _, l := range r.Msg.GetLines() {
				if err := a.printLog(l, o); err != nil {
					return err
				}
			}
			return nil
		}),
	}
	cmd.Flags().Uint32Var(&tail, "tail", 0, "number of recent lines to show (0: all retained lines)")
	outputFlag(cmd, &o, formatTable, formatJSON)
	return cmd
}

func workerState(w *weirv1.Worker) string {
	switch {
	case w.GetLost() != nil:
		return "lost since " + moment(w.GetLost())
	case !w.GetConnected():
		return "disconnected"
	case w.GetDraining():
		return "draining"
	}
	return "connected"
}

func (a *app) workerDrain() *cobra.Command {
	return &cobra.Command{
		Use: "drain ID", Short: "Move a worker's tasks to other workers",
		Long: `Move a worker's tasks to other workers. Each job moves at a checkpoint as soon as
enough slots are free elsewhere. The drained worker stays connected but receives no
new tasks until its process restarts.`,
		Example:           "  weir worker drain worker-node-1",
		Args:              names("ID"),
		ValidArgsFunction: a.completeName(workerNames),
		RunE: a.call(func(cmd *cobra.Command, c *clients, args []string) error {
			r, err := c.workers.DrainWorker(cmd.Context(), connect.NewRequest(&weirv1.DrainWorkerRequest{Id: args[0]}))
			if err != nil {
				return fmt.Errorf("cannot drain worker %q: %w", args[0], err)
			}
			a.confirm("worker %s is draining and still uses %d slots; for progress, run: weir worker list", args[0], r.Msg.GetWorker().GetUsed())
			return nil
		}),
	}
}
