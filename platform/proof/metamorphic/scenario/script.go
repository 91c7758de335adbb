package scenario

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/proof/metamorphic/model"
)

// Names are the names of a run's pipelines, topics and views, which start with a prefix.
type Names string

// Pipeline returns the name of the pipeline that runs the queries.
func (n Names) Pipeline() string { return string(n) + "main" }

// Input returns the topic of a table.
func (n Names) Input(table int) string { return fmt.Sprintf("%sin%d", n, table) }

// Output returns the topic or the view of a query.
func (n Names) Output(query int) string { return fmt.Sprintf("%sout%d", n, query) }

// Handoff returns the name of the upstream pipeline, and of the topic or the view that it writes.
func (n Names) Handoff() string { return string(n) + "handoff" }

// Script returns the SQL of a pipeline that runs the queries with the given spelling. It reads a Handoff from the
// pipeline of UpstreamScript.
func (c *Case) Script(names Names, queries []Query, spelling uint64) string {
	return c.script(names, names.Pipeline(), queries, names.Output, spelling)
}

// UpstreamScript returns the SQL of the pipeline that writes the Handoff, and the Handoff. Both are zero if there is none.
func (c *Case) UpstreamScript(names Names) (sql string, handoff *model.Relation) {
	for _, q := range c.Queries {
		q.Relation.Walk(func(r *model.Relation) {
			if r.Op == model.Handoff {
				upstream := Query{Output: map[string]Output{"topic": ChangelogSink, "view": View}[r.Kind], Relation: r.Inputs[0]}
				sql, handoff = c.script(names, names.Handoff(), []Query{upstream}, func(int) string { return names.Handoff() }, 0), r
			}
		})
	}
	return sql, handoff
}

func (c *Case) script(names Names, pipeline string, queries []Query, output func(int) string, spelling uint64) string {
	var tables, statements []string
	declare := func(name, definition string) string {
		if statement := "CREATE TABLE " + name + " " + definition + ";"; !slices.Contains(tables, statement) {
			tables = append(tables, statement)
		}
		return name
	}
	p := &model.Printer{Sentinels: c.HasSentinels}
	declaration := ""
	p.TableName = func(i int) string {
		return declare(fmt.Sprintf("t%d%s%s", i, declaration, strings.Repeat("_", int(spelling%2))), c.source(names, i))
	}
	p.HandoffName = func(r *model.Relation) string {
		if r.Kind == "view" {
			return declare("upstream", fmt.Sprintf("(%s) WITH ('connector' = 'view', 'view' = '%s')", columns(r.Types), names.Handoff()))
		}
		return declare("upstream", sink(Query{Output: ChangelogSink, Relation: r}, names.Handoff()))
	}
	if spelling != 0 {
		p.Spelling = rand.New(rand.NewPCG(spelling, 0))
	}
	for i, q := range queries {
		if c.Options.Redeclared {
			declaration = strings.Repeat("again", i%2)
		}
		switch query := p.Query(q.Relation); q.Output {
		case Result:
			statements = append(statements, query+";")
		case View:
			statements = append(statements, "CREATE MATERIALIZED VIEW "+output(i)+" AS "+query+";")
		default:
			statements = append(statements, "INSERT INTO "+declare(output(i), sink(q, output(i)))+" "+query+";")
		}
	}
	statements = append(p.Views, statements...)
	functions := c.functions(strings.Join(statements, "\n"))
	return strings.Join(slices.Concat(c.settings(pipeline), tables, functions, statements), "\n") + "\n"
}

func (c *Case) settings(pipeline string) (statements []string) {
	o := c.Options
	set := func(wanted bool, key string, value any) {
		if wanted {
			statements = append(statements, fmt.Sprintf("SET '%s' = '%v';", key, value))
		}
	}
	set(true, "pipeline.name", pipeline)
	set(o.Wraps, "pipeline.strict", false)
	set(o.TTL != "" || c.MayFreezeClock() || slices.ContainsFunc(c.Queries, Query.upsertsByClock), "pipeline.allow-inexact", true) // the model has their effects
	set(o.Mode != Streaming, "execution.runtime-mode", Batch)
	set(o.Parallelism > 1, "parallelism.default", o.Parallelism)
	set(!o.Idleness, "table.exec.source.idle-timeout", "0 s")
	set(o.TTL != "", "table.exec.state.ttl", o.TTL)
	set(o.Zone != "", "table.local-time-zone", o.Zone)
	set(o.Lateness, "table.exec.emit.allow-lateness", fmt.Sprint(latenessMs, " ms"))
	set(o.EarlyFire, "table.exec.emit.early-fire.enabled", true)
	return statements
}

func columns(types []model.Type) string {
	parts := make([]string, len(types))
	for i, t := range types {
		parts[i] = fmt.Sprintf("c%d %s", i, t)
	}
	return strings.Join(parts, ", ")
}

func primaryKey(key []int) string {
	parts := make([]string, len(key))
	for i, c := range key {
		parts[i] = fmt.Sprintf("c%d", c)
	}
	return ", PRIMARY KEY (" + strings.Join(parts, ", ") + ") NOT ENFORCED"
}

func (c *Case) source(names Names, table int) string {
	t := &c.Tables[table]
	body, format, more := columns(t.Types), "json", ""
	switch t.Form {
	case model.External:
		return fmt.Sprintf("(%s) WITH ('connector' = 'sqlite', 'path' = '/lookup.db', 'table' = '%s')", body, names.Input(table))
	case model.Upserts, model.Versioned:
		body += primaryKey(t.Key)
	case model.Debezium:
		body, format = body+primaryKey(t.Key), "debezium-json"
	case model.Changelog:
		format = "changelog-json"
	}
	if t.HasWatermark() {
		body += fmt.Sprintf(", WATERMARK FOR c%d AS c%[1]d - INTERVAL '%d.%03d' SECOND", model.EventTime, t.DelayMs/1000, t.DelayMs%1000)
	}
	if t.Form == model.Static || c.Options.Mode != Streaming {
		more = ", 'bounded' = 'true'"
	}
	return fmt.Sprintf("(%s) WITH ('connector' = 'topic', 'topic' = '%s', 'format' = '%s'%s)", body, names.Input(table), format, more)
}

func sink(q Query, topic string) string {
	body, format := columns(q.Relation.Types), "json"
	switch q.Output {
	case UpsertSink:
		body += primaryKey(q.Key)
	case ChangelogSink:
		format = "changelog-json"
	}
	return fmt.Sprintf("(%s) WITH ('connector' = 'topic', 'topic' = '%s', 'format' = '%s')", body, topic, format)
}
