package cli

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/weirstream/weir/platform/base/lazyregexp"
	"github.com/weirstream/weir/platform/tools/provision"
)

const minContainerBytes = 256 << 20

var variableName = lazyregexp.New(`^[A-Za-z_][A-Za-z0-9_]*$`)

func (a *app) workerYARN() *cobra.Command {
	var (
		pool      poolFlags
		yarn      provision.YARN
		memory    uint64 = 4 << 30
		variables []string
	)
	cmd := &cobra.Command{
		Use: "yarn --slots N --max-workers N [-- WORKER-FLAG...]", Short: "Run workers in YARN containers, as pipelines require slots",
		Long: `Request YARN containers when pipelines require slots, replace lost workers, and release
unused containers. The command runs the application master, so the workers stop when
the command stops. It requires a JDK and a Hadoop client with its configuration.

Each container runs a copy of this executable as weir worker, with the flags after --.
By default, the workers join the servers in --server.`,
		Example: `  weir worker yarn --slots 8 --memory 16GiB --max-workers 20 \
      --env WEIR_TOKEN=WORKER_TOKEN -- --auth on --plain-http`,
		RunE: a.call(func(cmd *cobra.Command, c *clients, args []string) (err error) {
			if err := pool.check(cmd); err != nil {
				return err
			}
			if len(args) > 0 && cmd.ArgsLenAtDash() != 0 {
				return usageError(fmt.Errorf("unexpected argument %q", args[0]), "put the flags of the workers after --")
			}
			if memory < minContainerBytes {
				return usageError(fmt.Errorf("--memory is %d MiB, but the minimum is %d MiB", memory>>20, minContainerBytes>>20), "see: weir worker yarn --help")
			}
			if yarn.Cores < 0 {
				return usageError(fmt.Errorf("--cores is %d, but must not be negative", yarn.Cores), "see: weir worker yarn --help")
			}
			if yarn.WorkerEnv, err = a.workerVariables(variables); err != nil {
				return err
			}
			if yarn.Executable, err = os.Executable(); err != nil {
				return err
			}
			yarn.WorkerArgs = append([]string{"--slots", strconv.Itoa(pool.scaler.Slots)}, args...)
			if !slices.ContainsFunc(args, func(arg string) bool { return arg == "--join" || strings.HasPrefix(arg, "--join=") }) {
				var urls []string
				for _, u := range c.servers.servers {
					urls = append(urls, u.String())
				}
				yarn.WorkerArgs = append(yarn.WorkerArgs, "--join", strings.Join(urls, ","))
			}
			yarn.MemoryMiB, yarn.Cores, yarn.Getenv, yarn.Stderr = int(memory>>20), cmp.Or(yarn.Cores, pool.scaler.Slots), a.env.Getenv, a.env.Stderr
			defer func() { err = errors.Join(err, yarn.Close()) }()
			if err := yarn.Open(cmd.Context()); err != nil {
				return fail(ExitFailure, err, "install a JDK and a Hadoop 3 client, or set JAVA_HOME and HADOOP_CLASSPATH")
			}
			if _, err := yarn.List(cmd.Context()); cmd.Context().Err() != nil {
				return nil
			} else if err != nil {
				return fail(ExitFailure, err, "see the application master's message above; check --queue, --memory, --cores and HADOOP_CONF_DIR")
			}
			a.runPool(cmd.Context(), c, &pool, &yarn)
			return nil
		}),
	}
	pool.register(cmd)
	f := cmd.Flags()
	f.Var((*sizeFlag)(&memory), "memory", "memory of each container")
	f.IntVar(&yarn.Cores, "cores", 0, "virtual cores of each container (0: one per slot)")
	f.StringVar(&yarn.Queue, "queue", "default", "YARN queue")
	f.StringVar(&yarn.Name, "name", "weir", "name of the YARN application")
	f.StringArrayVar(&variables, "env", nil, "pass an environment variable to the workers: `NAME`, or NAME=OTHER to pass the value of the variable OTHER as NAME")
	return cmd
}

// workerVariables resolves --env. The values come from the environment, so that secrets stay out of the process list.
func (a *app) workerVariables(flags []string) (map[string]string, error) {
	variables := map[string]string{}
	for _, flag := range flags {
		name, from, _ := strings.Cut(flag, "=")
		if variables[name] = a.env.Getenv(cmp.Or(from, name)); !variableName.MatchString(name) || variables[name] == "" {
			return nil, usageError(fmt.Errorf("invalid --env for %q: expected NAME or NAME=OTHER, and the environment variable must be set", name), "export the variable first")
		}
	}
	return variables, nil
}
