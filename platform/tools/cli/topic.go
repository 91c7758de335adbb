package cli

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"connectrpc.com/connect"
	"github.com/spf13/cobra"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/topics/jetstream"
)

func (a *app) topicCommand() *cobra.Command {
	return group("topic", "Manage topics, and publish and read records",
		`A topic is a named, partitioned log of records. Records with the same key go to the
same partition, where their order is preserved.`,
		a.topicCreate(), a.topicPublish(), a.topicRead(), a.topicList(), a.topicInfo(), a.topicSet(), a.topicDelete())
}

func (a *app) topicCreate() *cobra.Command {
	var (
		partitions uint32
		layout     = "frames"
		maxAge     time.Duration
		maxBytes   uint64
		replicas   uint32
		streams    uint32
		o          outputFormat
		ifMissing  bool
		tiers      tieringFlags
	)
	cmd := &cobra.Command{
		Use:   "create NAME",
		Short: "Create a topic",
		Long: `Create a topic. The number of partitions cannot be changed later.

The layout determines how records are stored in NATS. "frames" packs many records into
each message, which uses far less CPU per record, but only Weir clients can read such
a topic. "records" stores one record per message, so that any NATS client can read the
topic.

NATS clients can publish to either layout. A message that is resent with the same
Nats-Msg-Id within two minutes is stored only once.

With --streams, the partitions are spread over several JetStream streams, so that the
topic can use the disks and CPUs of several NATS servers. With an external NATS
cluster, this option requires a subject mapping. If the mapping is missing, the
command fails and prints the mapping to add.`,
		Example: `  weir topic create flights --partitions 8
  weir topic create alerts --partitions 4 --layout records --max-age 7d
  weir topic create clicks --partitions 12 --streams 3
  weir topic create orders --tiered --local-bytes 100MiB`,
		Args: names("NAME"),
		RunE: a.call(func(cmd *cobra.Command, c *clients, args []string) error {
			l, err := parseLayout(layout)
			if err != nil {
				return err
			}
			if maxAge < 0 {
				return usageError(fmt.Errorf("--max-age must not be negative, got %s", maxAge), "omit the flag to retain records indefinitely")
			}
			if partitions == 0 {
				return usageError(errors.New("invalid --partitions 0"), "use a value from 1 to 256; the default is 8")
			}
			tiering, err := tiers.request(cmd)
			if err != nil {
				return err
			}
			r, err := c.topics.CreateTopic(cmd.Context(), connect.NewRequest(&weirv1.CreateTopicRequest{
				Namespace: a.namespace, Name: args[0], Partitions: partitions, Layout: l,
				MaxAgeMs: uint64(maxAge.Milliseconds()), MaxBytes: maxBytes, Replicas: replicas, Streams: streams, Tiering: tiering,
			}))
			if ifMissing && connect.CodeOf(err) == connect.CodeAlreadyExists {
				a.confirm("topic %s already exists", args[0])
				return nil
			}
			if invalid := jetstream.CheckName(args[0]); invalid != nil && connect.CodeOf(err) == connect.CodeInvalidArgument {
				return fail(ExitRefused, invalid, "%s", topicNameHint(args[0]))
			}
			if err != nil {
				return fmt.Errorf("cannot create topic %q: %w", args[0], err)
			}
			a.warn(r.Msg.GetWarnings())
			if o == formatJSON {
				return printJSON(a.env.Stdout, r.Msg.GetTopic())
			}
			t := r.Msg.GetTopic()
			partitioning := many(uint64(t.GetPartitions()), "partition")
			if t.GetStreams() > 1 {
				partitioning += fmt.Sprintf(" in %d streams", t.GetStreams())
			}
			a.confirm("created topic %s: %s, layout %s", t.GetName(), partitioning, layoutWord(t.GetLayout()))
			return nil
		}),
	}
	f := cmd.Flags()
	f.Uint32Var(&partitions, "partitions", 8, "number of partitions, 1 to 256; cannot be changed later")
	f.StringVar(&layout, "layout", layout, "storage layout: frames (many records per message) or records (one per message)")
	f.DurationVar(&maxAge, "max-age", 0, "delete records older than this (0: no limit)")
	f.Var((*sizeFlag)(&maxBytes), "max-bytes", "delete the oldest records when the topic exceeds this size, such as 10GiB (0: no limit)")
	f.Uint32Var(&replicas, "replicas", 0, "replication factor in NATS, 1 to 5 (0: 3 if there are at least three NATS servers, otherwise 1)")
	f.Uint32Var(&streams, "streams", 1, "number of JetStream streams that share the partitions, 1 to 32; cannot be changed later")
	tiers.register(cmd)
	f.BoolVar(&ifMissing, "if-not-exists", false, "succeed if the topic already exists")
	outputFlag(cmd, &o, formatTable, formatJSON)
	return cmd
}

func topicNameHint(invalid string) string {
	if name := strings.NewReplacer(".", "_", " ", "_", "/", "_").Replace(invalid); jetstream.CheckName(name) == nil {
		return "use a name such as " + name
	}
	return "choose another name"
}

func parseLayout(s string) (weirv1.Layout, error) {
	switch s {
	case "frames":
		return weirv1.Layout_LAYOUT_FRAMES, nil
	case "records":
		return weirv1.Layout_LAYOUT_RECORDS, nil
	}
	return 0, usageError(fmt.Errorf("unknown layout %q", s), "use --layout frames or --layout records")
}

func layoutWord(l weirv1.Layout) string { return enumWord(l.Descriptor(), l.Number()) }

func (a *app) topicList() *cobra.Command {
	var o outputFormat
	cmd := &cobra.Command{
		Use: "list", Aliases: []string{"ls"}, Short: "List topics",
		Long:    "List the topics in the namespace, with their partitions, layout, retention and size.",
		Example: "  weir topic list\n  weir topic list -o json | jq -r '.[].name'",
		Args:    names(),
		RunE: a.call(func(cmd *cobra.Command, c *clients, _ []string) error {
			r, err := c.topics.ListTopics(cmd.Context(), connect.NewRequest(&weirv1.ListTopicsRequest{Namespace: a.namespace, Sizes: true}))
			if err != nil {
				return fmt.Errorf("list topics: %w", err)
			}
			if o == formatJSON {
				return printJSONList(a.env.Stdout, r.Msg.GetTopics())
			}
			if len(r.Msg.GetTopics()) == 0 {
				a.confirm("no topics in namespace %s; create one with: weir topic create NAME", a.namespace)
				return nil
			}
			t := newTable("NAME", ">PARTITIONS", "LAYOUT", "RETENTION", "CREATED", ">SIZE")
			for _, p := range r.Msg.GetTopics() {
				stored := "-"
				if p.Bytes != nil {
					stored = size(p.GetBytes())
				}
				t.row(p.GetName(), fmt.Sprint(p.GetPartitions()), layoutWord(p.GetLayout()), kept(p), moment(p.GetCreated()), stored)
			}
			return t.print(a.env.Stdout, a.out())
		}),
	}
	outputFlag(cmd, &o, formatTable, formatJSON)
	return cmd
}

func sequences(m *weirv1.GetTopicResponse) string {
	if len(m.GetStreams()) > 1 {
		return "" // each stream has its own
	}
	if m.GetMessages() == 0 {
		return fmt.Sprintf("none (last sequence: %d)", m.GetLastSequence())
	}
	return fmt.Sprintf("%d to %d", m.GetFirstSequence(), m.GetLastSequence())
}

// kept says what a topic's retention is.
func kept(t *weirv1.Topic) string {
	var limits []string
	if ms := t.GetMaxAgeMs(); ms > 0 {
		limits = append(limits, period(int64(ms)))
	}
	if n := t.GetMaxBytes(); n > 0 {
		limits = append(limits, size(n))
	}
	if limits == nil {
		return "unlimited"
	}
	return strings.Join(limits, ", ")
}

// replicasOf returns the number of servers that store a topic, or an empty string if it is unknown.
func replicasOf(m *weirv1.GetTopicResponse) string {
	if m.GetReplicas() == 0 {
		return ""
	}
	return fmt.Sprint(m.GetReplicas())
}

func (a *app) topicInfo() *cobra.Command {
	var o outputFormat
	cmd := &cobra.Command{
		Use: "info NAME", Short: "Show the details of a topic",
		Long: `Show a topic's partitions, size and retention, and the pipelines that read and write
it. If the server was started with --nats-listen or --nats, the output also includes
commands that publish to the topic and consume it with the NATS CLI.`,
		Example:           "  weir topic info flights\n  weir topic info flights -o json",
		Args:              names("NAME"),
		ValidArgsFunction: a.completeName(topicNames),
		RunE: a.call(func(cmd *cobra.Command, c *clients, args []string) error {
			r, err := c.topics.GetTopic(cmd.Context(), connect.NewRequest(&weirv1.GetTopicRequest{Namespace: a.namespace, Name: args[0]}))
			if err != nil {
				return fmt.Errorf("cannot get topic %q: %w", args[0], err)
			}
			if o == formatJSON {
				return printJSON(a.env.Stdout, r.Msg)
			}
			m, t := r.Msg, r.Msg.GetTopic()
			err = pairs(a.env.Stdout, a.out(),
				"name", t.GetName(),
				"layout", layoutWord(t.GetLayout()),
				"partitions", fmt.Sprint(t.GetPartitions()),
				"retention", kept(t),
				"tiering", describeTiering(t.GetTiering()),
				"replicas", replicasOf(m),
				"messages", count(m.GetMessages()),
				"size", size(m.GetBytes()),
				"history", describeHistory(m),
				"sequences", sequences(m),
				"stream", fmt.Sprintf("%s (incarnation %d)", streamNames(m), t.GetIncarnation()),
				"subject mapping", m.GetSubjectMapping(),
				"created", moment(t.GetCreated()),
				"read by", strings.Join(m.GetReadBy(), ", "),
				"written by", strings.Join(m.GetWrittenBy(), ", "),
				"publish with", orDefault(m.GetPublishExample(), "weir topic publish "+t.GetName()+"; to use the NATS CLI, start the server with --nats-listen ADDRESS"),
				"consume with", consumeWith(m),
			)
			if err == nil {
				err = a.printStreams(m.GetStreams())
			}
			if err != nil || len(m.GetPartitions()) == 0 {
				return err
			}
			fmt.Fprintln(a.env.Stdout)
			parts := newTable(">PARTITION", ">MESSAGES", ">LAST SEQUENCE")
			for _, p := range m.GetPartitions() {
				parts.row(fmt.Sprint(p.GetPartition()), count(p.GetMessages()), fmt.Sprint(p.GetLastSequence()))
			}
			return parts.print(a.env.Stdout, a.out())
		}),
	}
	outputFlag(cmd, &o, formatTable, formatJSON)
	return cmd
}

func (a *app) topicSet() *cobra.Command {
	var (
		maxAge   time.Duration
		maxBytes uint64
		tiers    tieringFlags
	)
	cmd := &cobra.Command{
		Use: "set NAME", Aliases: []string{"update", "alter"}, Short: "Change the retention of a topic",
		Long: `Change the retention of a topic. Records beyond the new limits are deleted immediately
and permanently, even if a pipeline has not read them yet.`,
		Example:           "  weir topic set flights --max-age 7d\n  weir topic set flights --max-age 0 --max-bytes 10GiB",
		Args:              names("NAME"),
		ValidArgsFunction: a.completeName(topicNames),
		RunE: a.call(func(cmd *cobra.Command, c *clients, args []string) error {
			r := &weirv1.UpdateTopicRequest{Namespace: a.namespace, Name: args[0]}
			if cmd.Flags().Changed("max-age") {
				if maxAge < 0 {
					return usageError(fmt.Errorf("--max-age must not be negative, got %s", maxAge), "use 0 to retain records indefinitely")
				}
				ms := uint64(maxAge.Milliseconds())
				r.MaxAgeMs = &ms
			}
			if cmd.Flags().Changed("max-bytes") {
				r.MaxBytes = &maxBytes
			}
			var err error
			if r.Tiering, err = tiers.request(cmd); err != nil {
				return err
			}
			if r.MaxAgeMs == nil && r.MaxBytes == nil && r.Tiering == nil {
				return usageError(errors.New("nothing to change"), "specify --max-age, --max-bytes or a tiering flag")
			}
			answer, err := c.topics.UpdateTopic(cmd.Context(), connect.NewRequest(r))
			if err != nil {
				return fmt.Errorf("cannot update topic %q: %w", args[0], err)
			}
			a.confirm("retention of topic %s: %s", args[0], kept(answer.Msg.GetTopic()))
			if text := describeTiering(answer.Msg.GetTopic().GetTiering()); text != "" {
				a.confirm("tiering: %s", text)
			}
			a.warn(answer.Msg.GetWarnings())
			return nil
		}),
	}
	f := cmd.Flags()
	f.DurationVar(&maxAge, "max-age", 0, "delete records older than this (0: no limit)")
	f.Var((*sizeFlag)(&maxBytes), "max-bytes", "delete the oldest records when the topic exceeds this size, such as 10GiB (0: no limit)")
	tiers.register(cmd)
	return cmd
}

func (a *app) topicDelete() *cobra.Command {
	yes := false
	cmd := &cobra.Command{
		Use: "delete NAME", Aliases: []string{"rm"}, Short: "Delete a topic and all its records",
		Long: "Delete a topic and all its records. You cannot delete a topic that a running pipeline\n" +
			"uses. A stopped pipeline that uses the topic fails when it is resumed. In a terminal,\n" +
			"the command asks for confirmation unless you pass --yes.",
		Example:           "  weir topic delete flights\n  weir topic delete flights --yes",
		Args:              names("NAME"),
		ValidArgsFunction: a.completeName(topicNames),
		RunE: a.call(func(cmd *cobra.Command, c *clients, args []string) error {
			if err := a.sure(cmd.Context(), "delete topic "+args[0]+" with all its records?", yes); err != nil {
				return err
			}
			r, err := c.topics.DeleteTopic(cmd.Context(), connect.NewRequest(&weirv1.DeleteTopicRequest{Namespace: a.namespace, Name: args[0]}))
			if err != nil {
				return fmt.Errorf("cannot delete topic %q: %w", args[0], err)
			}
			a.warn(r.Msg.GetWarnings())
			a.confirm("deleted topic %s", args[0])
			return nil
		}),
	}
	cmd.Flags().BoolVarP(&yes, "yes", "y", false, "skip the confirmation prompt")
	return cmd
}
