package resync

import (
	"fmt"
	"slices"
	"strings"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/connectors/shared/mirror"
	"github.com/weirstream/weir/platform/engine/operator/sink"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/engine/runtime/omissions"
	"github.com/weirstream/weir/platform/plan/lineage"
	"github.com/weirstream/weir/platform/plan/physical"
	"github.com/weirstream/weir/platform/plan/planner"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// maxListedTables bounds the candidates in a hint.
const maxListedTables = 20

// candidate is a captured table.
type candidate struct {
	catalog.ResyncTarget
	config *source.Config
	name   string // with its schema, unless that is the connection's default
	exact  bool   // the requested name is a spelling of name
}

// resolve returns the targets that a name selects, or all CDC sources if it is empty.
func resolve(g *jobgraph.Graph, reported []*weirv1.TableStatus, name string) (targets []catalog.ResyncTarget, err error) {
	var all []candidate
	for o, c := range physical.Nodes[source.Config](g) {
		if c.CapturesChanges() {
			all = append(all, candidatesOf(o, c, reported, name)...)
		}
	}
	if len(all) == 0 {
		return nil, problem.Hint(problem.Refuse(pipelines.ErrRefused, "the pipeline has no CDC source"),
			"to recompute its results, apply it with --backfill; to correct a database sink, run weir pipeline verify --repair")
	}
	if name != "" {
		if all, err = selectNamed(all, name); err != nil {
			return nil, err
		}
	}
	for _, c := range all {
		if err := c.config.CheckResync(); err != nil {
			return nil, problem.Hint(problem.Refuse(pipelines.ErrRefused, "source %s %v", c.Source, err),
				"specify another table, or run the query as a new pipeline with 'start' = 'initial'")
		}
		targets = append(targets, c.ResyncTarget)
	}
	return targets, nil
}

func candidatesOf(o *jobgraph.Operator, c *source.Config, reported []*weirv1.TableStatus, name string) (all []candidate) {
	id, schema := o.ID, c.TextOption("schema_name")
	if !c.IsMirror() || name == "" || name == id {
		table := normalizedTable(o, c.TextOption("table"))
		return []candidate{{catalog.ResyncTarget{Source: id}, c, table, table == name || strings.Contains(name, ".") && table == normalizedTable(o, name)}}
	}
	add := func(table string) {
		all = append(all, candidate{catalog.ResyncTarget{Source: id, Table: table}, c, schema + "." + table, name == schema+"."+table})
	}
	for _, t := range reported {
		if t.GetSource() == id {
			add(t.GetName())
		}
	}
	if len(all) == 0 { // only a running mirror lists its tables
		add(strings.TrimPrefix(name, schema+"."))
	}
	return all
}

// normalizedTable returns the spelling that the connector of a source uses for a table.
func normalizedTable(o *jobgraph.Operator, table string) string {
	c := lineage.ConnectorOf(o)
	c.Options["table"] = table
	return c.Settings().Text("table")
}

// selectNamed tries name as a source, then as a table, and then as a table in any schema.
func selectNamed(all []candidate, name string) ([]candidate, error) {
	if i := slices.IndexFunc(all, func(c candidate) bool { return c.Source == name }); i >= 0 {
		return all[i : i+1], nil
	}
	found := slices.DeleteFunc(slices.Clone(all), func(c candidate) bool { return !c.exact })
	if len(found) == 0 {
		found = slices.DeleteFunc(slices.Clone(all), func(c candidate) bool { return !strings.HasSuffix(c.name, "."+name) })
	}
	switch {
	case len(found) == 0:
		return nil, problem.Hint(problem.Refuse(catalog.ErrNotFound, "table %q not found", name), "the captured tables are: %s", listNames(all))
	case slices.ContainsFunc(found, func(c candidate) bool { return c.name != found[0].name }):
		return nil, problem.Hint(problem.Refuse(catalog.ErrInvalid, "table name %q is ambiguous", name), "specify one of: %s", listNames(found))
	}
	return found, nil
}

func listNames(all []candidate) string {
	var names []string
	for _, c := range all {
		names = append(names, c.name)
	}
	slices.Sort(names)
	if names = slices.Compact(names); len(names) > maxListedTables {
		names = append(names[:maxListedTables], fmt.Sprintf("and %d more", len(names)-maxListedTables))
	}
	return strings.Join(names, ", ")
}

// sinkNames contains the sinks to which a resync sends only the changes of the source, unlike the sinks of mirrors.
type sinkNames struct {
	repairable []string // by package verify
	others     []string
}

// classifySinks returns the sinks that depend on the targets, or all sinks.
func classifySinks(g *jobgraph.Graph, targets []catalog.ResyncTarget, all bool) (sinks sinkNames) {
	var downstream []string
	flow := omissions.NewFlow(g, sink.Kind)
	for _, t := range targets {
		downstream = append(downstream, flow.Results(t.Source)...)
	}
	for o, c := range physical.Nodes[sink.Config](g) {
		to, name := lineage.ConnectorOf(o), strings.TrimPrefix(o.ID, planner.SinkID(""))
		switch can := to.SinkCapabilities(); {
		case !all && !slices.Contains(downstream, o.ID), planner.IsDeadLetters(o.ID), can.Discards, strings.HasSuffix(c.Connector, mirror.Suffix):
		case can.SQLTable && to.Settings().Text("key") != "" && c.Guarantee != connector.AtLeastOnce:
			sinks.repairable = append(sinks.repairable, name)
		default:
			sinks.others = append(sinks.others, name)
		}
	}
	return sinks
}
