package migrate

import (
	"cmp"
	"encoding/json"
	"path"
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/base/lazyregexp"
	connectors "github.com/weirstream/weir/platform/connectors/all"
	"github.com/weirstream/weir/platform/connectors/shared/endpoint"
	"github.com/weirstream/weir/platform/connectors/shared/mirror"
	"github.com/weirstream/weir/platform/engine/operator/sink"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/plan/physical"
	"github.com/weirstream/weir/platform/plan/pipelinespec"
	"github.com/weirstream/weir/platform/plan/planner"
	"github.com/weirstream/weir/platform/record/connector"
)

// secretNamespace matches the start of a reference to a secret in a job graph.
var secretNamespace = lazyregexp.New(`\$\{secret:[^/${}]*/`)

func unqualified(s string) string {
	return secretNamespace.ReplaceAllStringFunc(s, func(string) string { return connector.SecretPrefix })
}

func unqualifiedEndpoint(c endpoint.Config) endpoint.Config {
	c, _ = c.MapStrings(func(s string) (string, error) { return unqualified(s), nil }) // the function cannot fail
	c.Operators = 0
	return c
}

// connection is the connector of a source or a sink, as a pipeline declares it.
type connection struct {
	kind, topic, file, key pipelinespec.Text
	options                json.RawMessage
}

func connectionOf(kind string, stored json.RawMessage) (c connection, err error) {
	if kind != connectors.Values && kind != connectors.Result && !strings.HasSuffix(kind, mirror.Suffix) {
		if _, err := connectors.Find(kind); err != nil {
			return c, err
		}
	}
	err = physical.EditOptions(&stored, func(options map[string]json.RawMessage) {
		take := func(name string) (value pipelinespec.Text) {
			_ = json.Unmarshal(options[name], &value.Value) // an absent option is empty
			delete(options, name)
			return value
		}
		switch c.key = take("key"); kind {
		case connectors.Topic:
			c.topic = text(path.Base(take("topic").Value))
		case connectors.File:
			c.file = take("path")
		default:
			c.kind = text(kind)
		}
	})
	c.options = json.RawMessage(unqualified(string(stored)))
	return c, err
}

func (r *rebuilder) source(n *physical.Node, columns string) (string, error) {
	stored, err := physical.Load[source.Config](n.Stored)
	if err != nil {
		return "", err
	}
	c, err := connectionOf(stored.Connector, stored.Options)
	if err != nil {
		return "", err
	}
	name, _, _ := strings.Cut(n.Stored.ID, ".")
	s := pipelinespec.Source{
		Name: text(r.unique(name)), Connector: c.kind, Topic: c.topic, File: c.file, Key: c.key, Options: c.options, Columns: text(columns), Line: n.Stored.Line,
		VersionKey: stored.VersionKey, Projections: stored.Projections, Ranges: stored.Ranges, Precisions: stored.Precisions,
		Identifying: stored.Identifying,
		Alone:       path.Ext(c.file.Value) != "" && !strings.ContainsAny(c.file.Value, "*?[") || strings.HasSuffix(stored.Connector, mirror.Suffix),
		EventTime: pipelinespec.EventTime{
			Column: text(stored.EventTime), Lateness: milliseconds(stored.LatenessMs), Idle: milliseconds(stored.IdleMs),
			MaxDrift: milliseconds(stored.MaxDriftMs), MaxAhead: cmp.Or(milliseconds(stored.MaxAheadMs), pipelinespec.NoLimit),
		},
	}
	if d := stored.Declared; d != nil {
		s.EventTime.Time, s.EventTime.Watermark = d.Time, d.Watermark
	}
	r.Sources = append(r.Sources, s)
	if traits, _, _ := physical.SourceTraits(stored.Connector, stored.Options, n.Output(0).Schema); traits.Mode == connector.Upsert {
		return s.Name.Value + "." + pipelinespec.UpsertsOutput, nil // the operator that stores its table is in the list
	}
	return s.Name.Value, nil
}

func (r *rebuilder) sink(n *physical.Node, input pipelinespec.Text) error {
	stored, err := physical.Load[sink.Config](n.Stored)
	if err != nil {
		return err
	}
	c, err := connectionOf(stored.Connector, stored.Options)
	if err != nil {
		return err
	}
	s := pipelinespec.Sink{
		Name: text(strings.TrimPrefix(n.Stored.ID, planner.SinkID(""))), Connector: c.kind, Topic: c.topic, File: c.file, Key: c.key, Options: c.options, Input: input,
		Guarantee: text(string(stored.Guarantee)), Replaces: stored.Mode == connector.Upsert, Pos: pipelinespec.Pos{Line: n.Stored.Line},
	}
	if i := slices.IndexFunc(r.settings.Sinks, func(other pipelinespec.Sink) bool { return other.Name.Value == s.Name.Value }); i >= 0 {
		s.Parallelism = r.settings.Sinks[i].Parallelism
	}
	if kind, unknown := connectors.Sink(stored.Connector); unknown == nil {
		if options, invalid := kind.Spec.Read(stored.Options); invalid == nil {
			if traits, _ := kind.About(options, n.Input(0).Schema); traits.Single { // the planner reports the error
				s.Parallelism = 1
			}
		}
	}
	r.Sinks = append(r.Sinks, s)
	return nil
}
