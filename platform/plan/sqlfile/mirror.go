package sqlfile

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"regexp"
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/base/nearest"
	connectors "github.com/weirstream/weir/platform/connectors/all"
	"github.com/weirstream/weir/platform/connectors/shared/mirror"
	"github.com/weirstream/weir/platform/engine/operator/changelog/mirrorkeys"
	"github.com/weirstream/weir/platform/plan/lineage"
	"github.com/weirstream/weir/platform/plan/pipelinespec"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/record/connector"
)

// mirrorPlan is a validated CREATE DATABASE … AS DATABASE statement.
type mirrorPlan struct {
	*syntax.Mirror
	source, sink *mirrorEnd
}

// mirrorEnd is the source or the sink of a mirror.
type mirrorEnd struct {
	lineage.Connector
	name    syntax.CatalogSchema
	of      *connector.Connector
	written map[string]syntax.Option // by the stored name
}

// mirrorConnector returns the connector that mirrors the catalog's schemas.
func (c *catalog) mirrorConnector() (*connector.Connector, error) {
	return connectors.Find(strings.TrimSuffix(c.tables.Name, mirror.Suffix) + mirror.Suffix)
}

func (cs catalogs) mirrorEnd(name syntax.CatalogSchema, isSink bool) (*mirrorEnd, *syntax.Error) {
	at := slices.IndexFunc(cs, func(c *catalog) bool { return c.Name.Text == name.Catalog.Text })
	if at < 0 {
		return nil, refuse(name, "fix its CREATE CATALOG statement", "catalog %s is invalid", name.Catalog.Text)
	}
	of, err := cs[at].mirrorConnector()
	switch {
	case isSink && (err != nil || of.Sink == nil):
		return nil, refuse(name, "", "catalog %s cannot be the destination of a mirror", name.Catalog.Text)
	case !isSink && (err != nil || of.Source == nil):
		return nil, refuse(name, "use a catalog that supports change data capture", "catalog %s cannot be the source of a mirror", name.Catalog.Text)
	}
	e := &mirrorEnd{Connector: lineage.Connector{Kind: of.Name, IsSink: isSink}, name: name, of: of, written: map[string]syntax.Option{}}
	for _, o := range cs[at].Options {
		if o.Key != "type" {
			e.set(o)
		}
	}
	e.set(syntax.Option{Span: name.Span, Key: mirror.SchemaField.Name, Value: name.Schema.Text})
	return e, nil
}

// set sets an option, and reports whether the connector has it.
func (e *mirrorEnd) set(o syntax.Option) bool {
	f, name := e.Spec().Field(o.Key)
	if f != nil {
		e.written[name] = o
	}
	return f != nil
}

// validate converts and checks the written options.
func (e *mirrorEnd) validate() *syntax.Error {
	with := map[string]string{}
	for name, o := range e.written {
		with[name] = o.Value
	}
	e.Options = e.Spec().Options(with)
	v, err := e.Spec().Read(raw(e.Options))
	if err == nil && e.IsSink {
		_, err = e.of.Sink.About(v, mirror.Events)
	} else if err == nil {
		_, err = e.of.Source.About(v, mirror.Events)
	}
	if field, ok := errors.AsType[*connector.FieldError](err); ok {
		if o, written := e.written[field.Field]; written {
			return refuse(o, "", "%s: %s", o.Key, field.Reason)
		}
	}
	if err != nil {
		return refuse(e.name, "", "catalog %s: %v", e.name.Catalog.Text, err)
	}
	return nil
}

func (e *mirrorEnd) sameSchema(other *mirrorEnd) bool {
	if e.of != other.of || e.name.Schema.Text != other.name.Schema.Text {
		return false
	}
	if e.of.Sink != nil && e.of.Sink.SchemaScope != nil {
		a, errA := e.Spec().Read(raw(e.Options))
		b, errB := other.Spec().Read(raw(other.Options))
		return errA == nil && errB == nil && e.of.Sink.SchemaScope(a) == e.of.Sink.SchemaScope(b)
	}
	return e.Address() == other.Address() && e.Location() == other.Location()
}

func (r *reader) mirror(s *syntax.Mirror) *syntax.Error {
	if r.batchScript && !r.options.asks { // otherwise batch mode may be only the default; see Script.Endless
		return refuse(s, "remove SET '"+modeOption+"'", "a mirror cannot run in batch mode")
	}
	source, sourceErr := r.catalogs.mirrorEnd(s.Source, false)
	sink, sinkErr := r.catalogs.mirrorEnd(s.Destination, true)
	if err := cmp.Or(sinkErr, sourceErr); err != nil {
		return err
	}
	m := mirrorPlan{s, source, sink}
	if err := cmp.Or(m.routeOptions(), source.validate(), sink.validate()); err != nil {
		return err
	}
	source.Options[mirror.DestinationField.Name] = sink.Location()
	const hint = "choose another destination schema"
	if source.sameSchema(sink) {
		return refuse(s.Destination, hint, "cannot mirror schema %s onto itself", s.Source.Schema.Text)
	}
	if slices.ContainsFunc(r.mirrors, func(other mirrorPlan) bool { return other.sink.sameSchema(sink) }) {
		return refuse(s.Destination, hint, "schema %s is already the destination of a mirror", s.Destination.Schema.Text)
	}
	r.mirrors = append(r.mirrors, m)
	return nil
}

// routeOptions passes each option of the statement to the connector that has it.
func (m mirrorPlan) routeOptions() *syntax.Error {
	if m.source.of == m.sink.of {
		m.source.set(syntax.Option{Span: m.Span, Key: mirror.TypesField.Name, Value: mirror.NativeTypes})
	} else if c := m.sink.of.Catalog; c.MirrorOnly() {
		m.source.set(syntax.Option{Span: m.Span, Key: mirror.TypesField.Name, Value: c.MirrorTypes})
	}
	for _, o := range m.Filters {
		if _, err := regexp.Compile(o.Value); err != nil {
			return refuse(o, "use a regular expression, such as 'orders|order_.*'", "invalid table pattern: %v", err)
		}
	}
	for _, o := range slices.Concat(m.Options, m.Filters) {
		switch toSource, toSink := m.source.set(o), m.sink.set(o); {
		case toSource && toSink:
			return refuse(o, "set connection options in CREATE CATALOG", "option '%s' is ambiguous, because both the source and the destination have it", o.Key)
		case !toSource && !toSink:
			var names []string
			for _, f := range slices.Concat(m.source.Spec().Fields, m.sink.Spec().Fields) {
				names = append(names, f.Name)
			}
			return refuse(o, nearest.Suggest(o.Key, names), "unknown option '%s'", o.Key)
		}
	}
	return nil
}

// keysOperator returns the operator that stores the keys of the source's tables. Its name does not depend on any option.
func (m mirrorPlan) keysOperator(source string) pipelinespec.Operator {
	digest := sha256.Sum256([]byte(source))
	config, _ := json.Marshal(mirrorkeys.Config{DeleteDropped: m.sink.Settings().Text(mirror.OnDropField.Name) == mirror.DropDropped}) // a boolean cannot fail
	return pipelinespec.Operator{Name: text(mirrorkeys.Kind + "_" + hex.EncodeToString(digest[:5])), Kind: text(mirrorkeys.Kind), Config: config, Parallelism: 1,
		Relational: true, Inputs: []pipelinespec.Input{{From: text(source)}}, Key: []pipelinespec.Text{text(mirror.Events.Fields[0].Name)}}
}

// lowerMirrors adds the source and the sink of each mirror to the pipeline.
func (r *reader) lowerMirrors() {
	file := r.script.File
	for _, m := range r.mirrors {
		source, sink := m.OperatorNames()
		pos := r.pos(m.Span)
		file.Sources = append(file.Sources, pipelinespec.Source{Name: text(source), Connector: text(m.source.Kind), Options: raw(m.source.Options),
			Columns: text(mirror.Events.String()), Alone: true, Pos: pos, Line: pos.Line})
		if m.sink.of.Catalog.MirrorOnly() {
			keys := m.keysOperator(source)
			file.Operators, source = append(file.Operators, keys), keys.Name.Value
		}
		file.Sinks = append(file.Sinks, pipelinespec.Sink{Name: text(sink), Connector: text(m.sink.Kind), Options: raw(m.sink.Options),
			Input: text(source), Guarantee: text(string(connector.ExactlyOnce)), Parallelism: 1, Pos: pos})
		r.script.Endless = append(r.script.Endless, pipelinespec.Text{Value: m.Source.Catalog.Text + "." + m.Source.Schema.Text, Pos: pos})
	}
}
