package cli

import (
	"errors"
	"fmt"
	"strconv"

	"connectrpc.com/connect"
	"github.com/spf13/cobra"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
)

func (a *app) deadLetterCommand() *cobra.Command {
	return group("deadletter", "Inspect, replay and delete dead letters",
		`A dead letter is a record that a pipeline could not decode or that caused a function
to fail. It is stored with the reason and its source position.`,
		a.deadLetterList(), a.deadLetterShow(), a.deadLetterReplay(), a.deadLetterDelete())
}

func (a *app) deadLetterList() *cobra.Command {
	var (
		after uint64
		limit uint32
		o     outputFormat
	)
	cmd := &cobra.Command{
		Use: "list PIPELINE", Aliases: []string{"ls"}, Short: "List the dead letters of a pipeline",
		Long: `List the dead letters of a pipeline, oldest first, with the reason and the source
position (TOPIC/PARTITION@SEQUENCE.ROW).

The ID of a dead letter is the sequence number of its message in the dead-letter
topic, multiplied by 100,000, plus its row number.`,
		Example:           "  weir deadletter list flights\n  weir deadletter list flights --after 120 --limit 20",
		Args:              names("PIPELINE"),
		ValidArgsFunction: a.completeName(pipelineNames),
		RunE: a.call(func(cmd *cobra.Command, c *clients, args []string) error {
			r, err := c.pipelines.ListDeadLetters(cmd.Context(), connect.NewRequest(&weirv1.ListDeadLettersRequest{
				Namespace: a.namespace, Name: args[0], After: after, Limit: limit,
			}))
			if err != nil {
				return fmt.Errorf("cannot list the dead letters of pipeline %q: %w", args[0], err)
			}
			if o == formatJSON {
				return a.lettersJSON(r.Msg.GetLetters())
			}
			if len(r.Msg.GetLetters()) == 0 {
				a.confirm("no dead letters in pipeline %s", args[0])
				return nil
			}
			t := newTable(">ID", "TIME", "OPERATOR", "POSITION", "REASON")
			for _, l := range r.Msg.GetLetters() {
				t.row(fmt.Sprint(l.GetId()), moment(l.GetTime()), l.GetOperator(), position(l), firstLine(l.GetReason()))
			}
			if err := t.print(a.env.Stdout, a.out()); err != nil {
				return err
			}
			if n := uint64(len(r.Msg.GetLetters())); r.Msg.GetTotal() > n {
				last := r.Msg.GetLetters()[n-1].GetId()
				a.confirm("showing %s of %s; continue with --after %d", count(n), count(r.Msg.GetTotal()), last)
			}
			return nil
		}),
	}
	f := cmd.Flags()
	f.Uint64Var(&after, "after", 0, "list only dead letters with a higher ID")
	f.Uint32Var(&limit, "limit", 100, "maximum number of dead letters to list")
	outputFlag(cmd, &o, formatTable, formatJSON)
	return cmd
}

// position is where a record was read. Messages to functions, and rows that other
// operators made, were read nowhere.
func position(l *weirv1.DeadLetter) string {
	if l.GetTopic() == "" {
		return "-"
	}
	return fmt.Sprintf("%s/%d@%d.%d", l.GetTopic(), l.GetPartition(), l.GetSequence(), l.GetSourceRow())
}

func (a *app) lettersJSON(letters []*weirv1.DeadLetter) error {
	b := []byte{'['}
	for i, l := range letters {
		if i > 0 {
			b = append(b, ',')
		}
		b = appendLetter(b, l)
	}
	return indent(a.env.Stdout, append(b, ']'))
}

// appendLetter writes key and value readably instead of in base 64.
func appendLetter(b []byte, l *weirv1.DeadLetter) []byte {
	b = append(b, fmt.Sprintf(`{"id":%d,"row":%d,"time":`, l.GetId(), l.GetRow())...)
	b = appendValue(b, l.ProtoReflect().Descriptor().Fields().ByName("time"), l.ProtoReflect().Get(l.ProtoReflect().Descriptor().Fields().ByName("time")))
	b = appendText(append(b, `,"operator":`...), l.GetOperator())
	b = appendText(append(b, `,"reason":`...), l.GetReason())
	b = appendText(append(b, `,"topic":`...), l.GetTopic())
	b = append(b, fmt.Sprintf(`,"partition":%d,"sequence":%d,"source_row":%d`, l.GetPartition(), l.GetSequence(), l.GetSourceRow())...)
	b = appendBytes(b, "key", l.Key)
	b = appendBytes(b, "value", l.Value)
	return append(b, '}')
}

func (a *app) deadLetterShow() *cobra.Command {
	var o outputFormat
	cmd := &cobra.Command{
		Use: "show PIPELINE ID", Short: "Show the reason, position, key and value of a dead letter",
		Long:              "Show the reason, position, key and value of a dead letter. With -o value, print only\nthe original bytes of the record.",
		Example:           "  weir deadletter show flights 17\n  weir deadletter show flights 17 -o value > record.json",
		Args:              names("PIPELINE", "ID"),
		ValidArgsFunction: a.completeName(pipelineNames),
		RunE: a.call(func(cmd *cobra.Command, c *clients, args []string) error {
			id, err := letterID(args[1])
			if err != nil {
				return err
			}
			r, err := c.pipelines.ListDeadLetters(cmd.Context(), connect.NewRequest(&weirv1.ListDeadLettersRequest{
				Namespace: a.namespace, Name: args[0], After: id - 1, Limit: 1,
			}))
			if err != nil {
				return fmt.Errorf("cannot get dead letter %d of pipeline %q: %w", id, args[0], err)
			}
			if len(r.Msg.GetLetters()) == 0 || r.Msg.GetLetters()[0].GetId() != id {
				return fail(ExitNotFound, fmt.Errorf("pipeline %q has no dead letter %d", args[0], id), "see: weir deadletter list %s", args[0])
			}
			l := r.Msg.GetLetters()[0]
			switch o {
			case formatJSON:
				return indent(a.env.Stdout, appendLetter(nil, l))
			case formatValue:
				_, err := a.env.Stdout.Write(l.GetValue())
				return err
			}
			return pairs(a.env.Stdout, a.out(),
				"id", fmt.Sprint(l.GetId()),
				"time", moment(l.GetTime()),
				"operator", l.GetOperator(),
				"position", position(l),
				"key", readable(l.Key),
				"value", readable(l.Value),
				"reason", l.GetReason(),
			)
		}),
	}
	outputFlag(cmd, &o, formatTable, formatJSON, formatValue)
	return cmd
}

// letterID reads an id; ids begin with 1.
func letterID(s string) (uint64, error) {
	id, err := strconv.ParseUint(s, 10, 64)
	if err != nil || id == 0 {
		return 0, usageError(fmt.Errorf("invalid dead letter ID %q", s), "the ID must be a positive integer; to list the IDs, run: weir deadletter list PIPELINE")
	}
	return id, nil
}

func (a *app) deadLetterReplay() *cobra.Command {
	var (
		all   bool
		after uint64
	)
	cmd := &cobra.Command{
		Use: "replay PIPELINE [ID...]", Short: "Deliver dead letters to the queries that rejected them",
		Long: `Deliver dead letters to the queries that rejected them, either by ID or with --all. A
message that a stateful function rejected is sent to the same address again.

Replayed dead letters remain in the list. The --all flag skips dead letters that were
already replayed, so you can safely rerun an interrupted command. A record that you
specify by ID is delivered again only if its last replay has failed.`,
		Example:           "  weir deadletter replay flights 17 18\n  weir deadletter replay flights --all\n  weir deadletter replay flights --all --after 1800000",
		Args:              cobra.ArbitraryArgs,
		ValidArgsFunction: a.completeName(pipelineNames),
		RunE: a.call(func(cmd *cobra.Command, c *clients, args []string) error {
			if len(args) == 0 {
				return usageError(errors.New("missing argument PIPELINE"), "usage: %s", cmd.UseLine())
			}
			if all == (len(args) > 1) {
				return usageError(errors.New("specify either dead letter IDs or --all"), "to list the IDs, run: weir deadletter list %s", args[0])
			}
			if after > 0 && !all {
				return usageError(errors.New("--after requires --all"), "specify IDs, or use --all --after %d", after)
			}
			var ids []uint64
			for _, s := range args[1:] {
				id, err := letterID(s)
				if err != nil {
					return err
				}
				ids = append(ids, id)
			}
			p := a.startProgress(waiting("replaying"))
			r, err := c.pipelines.ReplayDeadLetters(cmd.Context(), connect.NewRequest(&weirv1.ReplayDeadLettersRequest{Namespace: a.namespace, Name: args[0], Ids: ids, After: after}))
			p.end()
			if err != nil {
				return fmt.Errorf("cannot replay the dead letters of pipeline %q: %w", args[0], err)
			}
			a.confirm("replayed %s", many(r.Msg.GetRecords(), "record"))
			if r.Msg.GetRecords() == 0 {
				a.confirm("a replay skips records that were already replayed or superseded, and errors in updating streams")
			}
			return nil
		}),
	}
	cmd.Flags().BoolVar(&all, "all", false, "replay all dead letters that have not been replayed yet")
	cmd.Flags().Uint64Var(&after, "after", 0, "with --all, replay only dead letters with a higher ID")
	return cmd
}
