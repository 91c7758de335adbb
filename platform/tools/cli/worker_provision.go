package cli

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os/exec"
	"time"

	"github.com/spf13/cobra"

	"github.com/weirstream/weir/platform/tools/provision"
)

func (a *app) workerProvision() *cobra.Command {
	var pool poolFlags
	cmd := &cobra.Command{
		Use: "provision --slots N --max-workers N -- SCRIPT [ARG...]", Short: "Start and stop workers with a script, as pipelines require slots",
		Long: `Start workers when pipelines require slots, replace lost workers, and release unused
ones. The command runs until it is stopped, and leaves the workers running. It calls
your script, without a shell, in three ways:

  SCRIPT [ARG...] list            print the IDs of the workers that exist or are starting
  SCRIPT [ARG...] start ID SLOTS  start weir worker with that --id and --slots
  SCRIPT [ARG...] stop ID         stop that worker`,
		Example: "  weir worker provision --slots 8 --max-workers 20 -- ./workers.sh http://10.0.0.5:7070",
		RunE: a.call(func(cmd *cobra.Command, c *clients, args []string) error {
			if len(args) == 0 {
				return usageError(errors.New("a script is required"), "see: weir worker provision --help")
			}
			if _, err := exec.LookPath(args[0]); err != nil {
				return usageError(err, "specify the path of an executable file")
			}
			if err := pool.check(cmd); err != nil {
				return err
			}
			a.runPool(cmd.Context(), c, &pool, &provision.Command{Script: args, Slots: pool.scaler.Slots, Stderr: a.env.Stderr})
			return nil
		}),
	}
	pool.register(cmd)
	return cmd
}

// poolFlags are the flags of the commands that run a provision.Pool.
type poolFlags struct {
	scaler            provision.Scaler
	interval, timeout time.Duration
}

func (p *poolFlags) register(cmd *cobra.Command) {
	scalerFlags(cmd, &p.scaler, 0)
	cmd.Flags().DurationVar(&p.interval, "interval", 2*time.Second, "how often to compare the workers with the required slots")
	cmd.Flags().DurationVar(&p.timeout, "worker-timeout", 5*time.Minute, "how long a worker may take to connect or to drain before it is stopped")
}

func (p *poolFlags) check(cmd *cobra.Command) error {
	if p.interval <= 0 || p.timeout <= 0 {
		return usageError(errors.New("--interval and --worker-timeout must be positive"), "see: %s --help", cmd.CommandPath())
	}
	return checkScaler(cmd, &p.scaler)
}

// runPool scales the workers of a launcher until ctx is canceled.
func (a *app) runPool(ctx context.Context, c *clients, p *poolFlags, launcher provision.Launcher) {
	p.scaler.Log = slog.New(slog.NewTextHandler(a.env.Stderr, nil))
	p.scaler.Provider = &provision.Pool{Launcher: launcher, Workers: c.workers, Timeout: p.timeout, Log: p.scaler.Log}
	p.scaler.Run(ctx, c.system, c.pipelines, p.interval)
}

func scalerFlags(cmd *cobra.Command, s *provision.Scaler, minWorkers int) {
	f := cmd.Flags()
	f.IntVar(&s.Min, "min-workers", minWorkers, "minimum number of workers")
	f.IntVar(&s.Max, "max-workers", 1, "maximum number of workers")
	f.IntVar(&s.Slots, "slots", 0, "number of slots per worker")
	f.DurationVar(&s.ScaleDownDelay, "scale-down-delay", provision.DefaultScaleDownDelay, "how long surplus workers must remain unneeded before they are released")
}

func checkScaler(cmd *cobra.Command, s *provision.Scaler) error {
	if s.Slots < 1 || s.Min < 0 || s.Max < s.Min {
		return usageError(fmt.Errorf("invalid value for --slots (%d), --min-workers (%d) or --max-workers (%d): --slots must be at least 1, and --min-workers must be between 0 and --max-workers", s.Slots, s.Min, s.Max), "see: %s --help", cmd.CommandPath())
	}
	return nil
}
