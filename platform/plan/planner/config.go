package planner

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	connectors "github.com/weirstream/weir/platform/connectors/all"
	"github.com/weirstream/weir/platform/engine/operator/changelog/view"
	"github.com/weirstream/weir/platform/engine/operator/sink"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/plan/lineage"
	"github.com/weirstream/weir/platform/plan/pipelinespec"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/topics/jetstream"
)

// Kinds of operators and of connectors that the planner names.
const (
	kindSource = source.Kind
	kindSink   = sink.Kind
)

// formatColumns is the format of frames of typed columns, in which nothing is decoded.
const formatColumns = "columns"

// eventTimeConfig returns the part of a source's configuration that defines its time attribute.
func eventTimeConfig(s *pipelinespec.Source) source.Config {
	c := source.Config{EventTime: s.EventTime.Column.Value}
	if t := &s.EventTime; t.Time != nil {
		c.Declared = &source.Declared{Time: t.Time, Watermark: t.Watermark}
	}
	return c
}

func (p *placer) sourceConfig(n *node) source.Config {
	s := n.source
	c := eventTimeConfig(s)
	c.Declared = p.guardEventTime(n, c.Declared)
	c.LatenessMs, c.IdleMs = s.EventTime.Lateness.Milliseconds(), s.EventTime.Idle.Milliseconds()
	c.MaxDriftMs, c.MaxAheadMs = s.EventTime.MaxDrift.Milliseconds(), p.maxAhead(s).Milliseconds()
	c.DeadLetters, c.Ranges, c.VersionKey, c.SharedLog = n.letters, s.Ranges, s.VersionKey, p.logs[n]
	c.Precisions, c.Identifying = s.Precisions, s.Identifying
	if n.letters {
		c.Projections = s.Projections
	}
	var options map[string]any
	c.Connector, options = p.sourceOptions(s)
	set(options, slotOption, p.slots[n])
	c.ForwardsRetractions = p.forwardsRetractions(n, c.Connector, options)
	if len(n.Outputs) > 0 {
		p.setDefaults(n, lineage.Connector{Kind: c.Connector, Options: options}, n.Output(source.Rows).Schema)
	}
	if s.Topic.Value != "" {
		p.plan.Reads = append(p.plan.Reads, s.Topic.Value)
	}
	c.Options = encode(options)
	return c
}

// DefaultMaxAhead is how far event time may be ahead of the clock where a topic is read
// without end: beyond what clocks and time zones that are set wrongly come to.
const DefaultMaxAhead = 24 * time.Hour

// maxAhead is 0 where there is no limit.
func (l *logical) maxAhead(s *pipelinespec.Source) time.Duration {
	switch d := s.EventTime.MaxAhead; {
	case d == pipelinespec.NoLimit:
		return 0
	case d != 0:
		return d
	}
	if _, live := l.world.(Revised); !live || s.Topic.Value == "" || s.Bounded {
		return 0
	}
	return DefaultMaxAhead
}

// sourceOptions are what a source's connector is told.
func (l *logical) sourceOptions(s *pipelinespec.Source) (kind string, options map[string]any) {
	options = optionsOf(s.Options)
	if s.Format.Value != formatColumns {
		set(options, "format", s.Format.Value)
	}
	set(options, "key", s.Key.Value)
	switch {
	case s.Connector.Value != "":
		set(options, "start", s.Start.Value)
		if s.Bounded {
			options["bounded"] = true
		}
		kind = ownName(s.Connector.Value)
		spec, _ := connectors.SourceSpec(kind)
		return kind, l.qualify(spec.Settle(options))
	case s.Topic.Value == "":
		set(options, "path", s.File.Value)
		return connectors.File, l.qualify(options)
	}
	set(options, "topic", l.topicName(s.Topic.Value))
	set(options, "start", s.Start.Value)
	if s.Bounded {
		options["bounded"] = true
	}
	return connectors.Topic, l.qualify(options)
}

// sinkOptions are what a sink's connector is told.
func (l *logical) sinkOptions(s *pipelinespec.Sink) (kind string, options map[string]any) {
	options = optionsOf(s.Options)
	set(options, "format", s.Format.Value)
	switch {
	case s.Connector.Value != "":
		set(options, "key", s.Key.Value)
		kind = ownName(s.Connector.Value)
		spec, _ := connectors.SinkSpec(kind)
		return kind, l.qualify(spec.Settle(options))
	case s.Topic.Value == "":
		set(options, "path", s.File.Value)
		return connectors.File, l.qualify(options)
	}
	set(options, "topic", l.topicName(s.Topic.Value))
	set(options, "key", s.Key.Value)
	return connectors.Topic, l.qualify(options)
}

// checkOptions holds options against what the connector says of itself.
func (l *logical) checkOptions(at optionsAt, err error, options map[string]any) {
	if err == nil {
		_, err = at.spec.Read(encode(options))
	}
	l.mistakes(at, err)
	l.checkSecrets(at, options)
}

func (p *placer) sinkConfig(n *node) sink.Config {
	s := n.sink
	c := sink.Config{Mode: n.chosen.Mode, Guarantee: connector.Guarantee(s.Guarantee.Value), Deferred: n.deferred}
	if c.Mode != connector.Append { // who only appends has the key among the options, as ever
		c.Key = n.chosen.Key
	}
	if c.Guarantee == "" {
		c.Guarantee = n.chosen.Guarantee
	}
	if c.Guarantee == "" {
		c.Guarantee = connector.ExactlyOnce
	}
	if c.Guarantee == connector.ExactlyOnce {
		p.plan.Guarantee = connector.ExactlyOnce
	}
	if c.Guarantee == connector.AtLeastOnce && c.Mode == connector.Upsert && slices.ContainsFunc(n.inputs, port.isChangelog) {
		c.Deferred = true // outdated rows would remain after a failure
	}
	if group := p.commitGroup(n); group != nil {
		c.CommitGroup = group[0].id()
	}
	var options map[string]any
	c.Connector, options = p.sinkOptions(s)
	if len(n.inputs) > 0 { // the sinks of stateful functions have none
		p.setDefaults(n, lineage.Connector{Kind: c.Connector, Options: options, IsSink: true}, n.inputs[0].stream().Schema)
		affected := strings.Split(p.file.Defaults[pipelinespec.SignedZerosDefault], ",")
		c.SignedZeros = slices.Contains(affected, c.Connector) && c.FloatKeys(n.inputs[0].stream().Schema) != nil
	}
	if s.Topic.Value != "" {
		p.plan.Writes = append(p.plan.Writes, s.Topic.Value)
	}
	c.Options = encode(options)
	return c
}

func (p port) isChangelog() bool { return p.node.Outputs[p.output].Changelog }

// deadLetterConfig writes dead letters as columns, so that a record's bytes stay as they were.
func (p *placer) deadLetterConfig() sink.Config {
	guarantee := p.plan.Guarantee
	if p.file.SQL && slices.ContainsFunc(p.nodes, func(n *node) bool { return n.Kind == view.Kind }) {
		guarantee = connector.ExactlyOnce // as the view is
	}
	return sink.Config{
		Connector: connectors.Topic,
		Guarantee: guarantee,
		Options:   encode(map[string]any{"topic": p.topicName(p.plan.DeadLetters), "format": formatColumns}),
	}
}

// topicName names a topic with its namespace, so that it needs no context.
func (l *logical) topicName(topic string) string {
	return l.namespace() + "/" + topic
}

func (l *logical) namespace() string {
	if ns := l.file.Namespace.Value; ns != "" {
		return ns
	}
	return jetstream.DefaultNamespace
}

func optionsOf(raw json.RawMessage) map[string]any {
	out := map[string]any{}
	if len(raw) > 0 {
		if err := json.Unmarshal(raw, &out); err != nil {
			out["options"] = raw // refused by the connector, with its own words
		}
	}
	return out
}

func set(options map[string]any, name, value string) {
	if value != "" {
		options[name] = value
	}
}

func encode(v any) json.RawMessage {
	b, err := json.Marshal(v)
	if err != nil {
		panic(fmt.Sprintf("planner: cannot encode options: %v", err))
	}
	return b
}
