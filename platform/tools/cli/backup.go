package cli

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"strings"
	"sync/atomic"
	"time"

	"connectrpc.com/connect"
	"github.com/spf13/cobra"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
)

func (a *app) backupCommand() *cobra.Command {
	return group("backup", "Back up and restore a cluster",
		`A backup is a single file that contains namespaces and their limits, token hashes,
encrypted secrets, modules, topic definitions, pipelines and a savepoint of each
pipeline. With --records, it also contains the records of topics.

A backup contains no usable credentials, but it does contain pipeline state. Protect
it as you protect the cluster's data.`,
		a.backupCreate(), a.backupRestore(), a.backupInfo())
}

// only is the one namespace that a command is about: --namespace, if somebody wrote it.
// The environment's default does not narrow a backup in silence.
func (a *app) only(cmd *cobra.Command) string {
	if cmd.Flags().Changed("namespace") {
		return a.namespace
	}
	return ""
}

func (a *app) backupCreate() *cobra.Command {
	var (
		r weirv1.CreateBackupRequest
		o outputFormat
	)
	cmd := &cobra.Command{
		Use: "create FILE|-", Short: "Write a backup of the cluster to a file or standard output",
		Long: `Back up the whole cluster to a new file (a zstd-compressed tar archive), or to
standard output if FILE is -. To back up a single namespace, pass --namespace on the
command line; WEIR_NAMESPACE is ignored.

The command takes a savepoint of each pipeline while the pipelines keep running. A
restored pipeline republishes any output that was produced after its savepoint. To
migrate a cluster without duplicates, use --stop.`,
		Example: "  weir backup create weir-$(date +%F).backup\n  weir backup create - | ssh other 'cat > weir.backup'\n  weir backup create move.backup --stop\n  weir backup create team.backup --namespace team --all-savepoints",
		Args:    names("FILE|-"),
		RunE: a.call(func(cmd *cobra.Command, c *clients, args []string) error {
			if args[0] == "-" && o == formatJSON {
				return usageError(errors.New("-o json cannot be used when the backup is written to standard output"), "specify a file name, or omit -o json")
			}
			r.OnlyNamespace = a.only(cmd)
			s, err := c.backups.CreateBackup(cmd.Context(), connect.NewRequest(&r))
			if err != nil {
				return fmt.Errorf("create backup: %w", err)
			}
			defer s.Close()
			var (
				doing   atomic.Value
				summary *weirv1.BackupSummary
			)
			doing.Store("creating a backup")
			in := &received{next: func() ([]byte, error) {
				for s.Receive() {
					m := s.Msg()
					if text := m.GetProgress(); text != "" {
						doing.Store(text)
					}
					if m.GetSummary() != nil {
						summary = m.GetSummary()
					}
					if len(m.GetData()) > 0 {
						return m.GetData(), nil
					}
				}
				switch err := s.Err(); {
				case err != nil:
					return nil, err
				case summary == nil:
					return nil, errors.New("the server closed the stream before the backup was complete")
				}
				return nil, io.EOF
			}}
			p := a.startProgress(func(elapsed time.Duration) string { return waiting(doing.Load().(string))(elapsed) })
			err = a.writeBackup(args[0], in)
			p.end()
			if err != nil {
				return fmt.Errorf("create backup: %w", err)
			}
			a.warn(summary.GetWarnings())
			if r.GetRecords() && summary.GetTopics() > 0 && summary.TopicsWithRecords == nil {
				a.warn([]string{"the backup contains no records: either all topics are dead-letter topics, or the server is too old for --records"})
			}
			if o == formatJSON {
				return printJSON(a.env.Stdout, summary)
			}
			a.confirm("wrote backup of cluster %s to %s (%s): %s", summary.GetCluster(), args[0], size(uint64(in.count)), contents(summary))
			if r.GetStop() {
				a.confirm("all pipelines are stopped; to resume one on this cluster, run: weir pipeline resume NAME")
			}
			return nil
		}),
	}
	flags := cmd.Flags()
	flags.BoolVar(&r.NoSavepoints, "no-savepoints", false, "skip savepoints; restored pipelines start without state")
	flags.BoolVar(&r.Records, "records", false, "also include the records of topics, except dead letters")
	flags.BoolVar(&r.AllSavepoints, "all-savepoints", false, "also include existing savepoints (see weir savepoint list)")
	flags.BoolVar(&r.Stop, "stop", false, "stop the pipelines first, so that restored pipelines resume exactly where they stopped")
	flags.BoolVar(&r.Incomplete, "incomplete", false, "if a savepoint cannot be taken, skip that pipeline's state with a warning instead of failing")
	outputFlag(cmd, &o, formatTable, formatJSON)
	return cmd
}

// writeBackup writes a new file for its owner alone, or standard output. A file that
// could not be written whole is taken away again.
func (a *app) writeBackup(name string, in io.Reader) error {
	if name == "-" {
		_, err := io.Copy(a.env.Stdout, in)
		return err
	}
	return writeNew(name, in, 0o600)
}

// warn shows what the server warns of.
func (a *app) warn(warnings []string) {
	for _, w := range warnings {
		fmt.Fprintf(a.env.Stderr, "%s %s\n", a.errs().yellow("warning:"), w)
	}
}

// contents counts what is in a backup.
func contents(s *weirv1.BackupSummary) string {
	topics := many(uint64(s.GetTopics()), "topic")
	if s.TopicsWithRecords != nil {
		topics += fmt.Sprintf(" (%d with records)", s.GetTopicsWithRecords())
	}
	return fmt.Sprintf("%s, %s, %s, %s, %s, %s, %s",
		many(uint64(s.GetNamespaces()), "namespace"), many(uint64(s.GetTokens()), "token"), many(uint64(s.GetSecrets()), "secret"),
		many(uint64(s.GetModules()), "module"), topics, many(uint64(s.GetPipelines()), "pipeline"),
		many(uint64(s.GetSavepoints()), "savepoint"))
}

func (a *app) backupRestore() *cobra.Command {
	var (
		first weirv1.RestoreBackupRequest
		o     outputFormat
	)
	cmd := &cobra.Command{
		Use: "restore FILE|-", Short: "Restore a backup into another cluster",
		Long: `Restore a backup into a cluster that has no objects with the same names. The whole
file is verified first; if any check fails, nothing is changed. To restore a single
namespace, pass --namespace on the command line; WEIR_NAMESPACE is ignored.

Each topic is attached to its NATS stream. A missing stream is created, with the
records in the backup or the history in the object store if either exists.
Pipelines are restored in the stopped state. The output lists the pipelines that were
running and the source positions that are no longer valid.

If both clusters use the same NATS servers, shut down the old cluster first.`,
		Example: "  weir backup restore weir.backup --dry-run\n  weir backup restore weir.backup\n  ssh old weir backup create - --stop | weir backup restore -\n  weir backup restore weir.backup --namespace team --without-secrets",
		Args:    names("FILE|-"),
		RunE: a.call(func(cmd *cobra.Command, c *clients, args []string) error {
			in, total, err := a.openBackup(args[0])
			if err != nil {
				return fmt.Errorf("restore backup: %w", err)
			}
			defer in.Close()
			first.OnlyNamespace = a.only(cmd)
			s := c.backups.RestoreBackup(cmd.Context())
			var sent atomic.Int64
			p := a.startProgress(func(elapsed time.Duration) string {
				what := "restoring " + args[0] + ", " + size(uint64(sent.Load()))
				if total > 0 {
					what += " of " + size(uint64(total))
				}
				return waiting(what)(elapsed)
			})
			defer p.end()
			buf := make([]byte, transferPiece)
			for message := &first; ; message = new(weirv1.RestoreBackupRequest) {
				n, err := io.ReadFull(in, buf)
				message.Data = buf[:n]
				if n > 0 || message == &first {
					if serr := s.Send(message); serr != nil {
						break // the answer says why
					}
					sent.Add(int64(n))
				}
				if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
					break
				}
				if err != nil {
					return fmt.Errorf("cannot read the backup %s: %w", args[0], err)
				}
			}
			r, err := s.CloseAndReceive()
			p.end()
			if err != nil {
				return fmt.Errorf("restore backup: %w", err)
			}
			if o == formatJSON {
				return printJSON(a.env.Stdout, r.Msg)
			}
			return a.printRestored(r.Msg)
		}),
	}
	flags := cmd.Flags()
	flags.BoolVar(&first.DryRun, "dry-run", false, "verify the backup and check for conflicts without changing anything")
	flags.BoolVar(&first.WithoutSecrets, "without-secrets", false, "skip secrets, which can be decrypted only with the old cluster's key file")
	flags.StringVar(&first.Positions, "positions", "keep", "start position for pipelines whose source topics were recreated: start, or keep (fails with "+
		"data_lost on resume unless the source skips lost records)")
	outputFlag(cmd, &o, formatTable, formatJSON)
	return cmd
}

// openBackup opens a file or standard input, and tells its size if that is known.
func (a *app) openBackup(name string) (io.ReadCloser, int64, error) {
	if name == "-" {
		return io.NopCloser(a.env.Stdin), 0, nil
	}
	f, err := os.Open(name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, 0, fail(ExitNotFound, err, "specify a file written by weir backup create")
	}
	if err != nil {
		return nil, 0, err
	}
	info, err := f.Stat()
	if err != nil {
		return nil, 0, errors.Join(err, f.Close())
	}
	return f, info.Size(), nil
}

func (a *app) printRestored(r *weirv1.RestoreBackupResponse) error {
	t := newTable("KIND", "NAMESPACE", "NAME", "RESULT", "NOTE")
	for _, e := range r.GetEntries() {
		t.row(e.GetKind(), dash(e.GetNamespace()), dash(e.GetName()), e.GetOutcome(), dash(e.GetNote()))
	}
	if err := t.print(a.env.Stdout, a.out()); err != nil {
		return err
	}
	a.warn(r.GetWarnings())
	lost := false
	for _, p := range r.GetResume() {
		if len(p.GetLost()) > 0 {
			a.warn([]string{fmt.Sprintf("pipeline %s/%s will fail with data_lost when resumed: %s", p.GetNamespace(), p.GetName(), strings.Join(p.GetLost(), "; "))})
			lost = true
		}
	}
	switch {
	case lost && r.GetDryRun():
		a.confirm("restore with --positions start to keep the state of these pipelines and read their topics from the earliest record")
	case lost:
		a.confirm("to keep the state of such a pipeline and read its topics from the earliest record, run: weir pipeline apply FILE " +
			"--from-savepoint ID --positions start")
	}
	if r.GetDryRun() {
		a.confirm("dry run: the backup can be restored; nothing was changed")
		return nil
	}
	a.confirm("restored the backup of cluster %s taken at %s: %s", r.GetBackup().GetCluster(), moment(r.GetBackup().GetCreated()), contents(r.GetBackup()))
	if len(r.GetResume()) > 0 {
		a.confirm("pipelines that were running are restored as stopped; to resume them, run:")
	}
	for _, p := range r.GetResume() {
		command := "  weir pipeline resume " + p.GetName()
		if p.GetNamespace() != DefaultNamespace {
			command += " --namespace " + p.GetNamespace()
		}
		a.confirm("%s", command)
	}
	return nil
}
