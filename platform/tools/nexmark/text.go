package nexmark

import (
	"fmt"
	"slices"
	"strings"

	texts "github.com/weirstream/weir/examples/06-nexmark"
	"github.com/weirstream/weir/platform/base/lazyregexp"
	"github.com/weirstream/weir/platform/plan/sqlfile"
)

// events matches the table option that sets the number of events in the examples.
var events = lazyregexp.New(`'events' = '\d+'`)

// question matches the start of the query, after the table definitions.
var question = lazyregexp.New(`(?m)^(SELECT|WITH)\s`)

// pipeline returns a pipeline that runs a query and discards its output.
func pipeline(name string, o *Options) (string, error) {
	if names := Names(); !slices.Contains(names, name) {
		return "", fmt.Errorf("unknown query %s; available queries: %s", name, strings.Join(names, ", "))
	}
	b, err := texts.Queries.ReadFile(name + ".sql")
	if err != nil {
		return "", err
	}
	text := events.ReplaceAllString(string(b), fmt.Sprintf("'events' = '%d', 'splits' = '%d'", o.Events, max(o.Parallelism, 1)))
	script, problems := sqlfile.Parse(name, text, nil)
	if len(problems) > 0 {
		return "", &problems[0]
	}
	var columns []string
	for i, c := range script.Result {
		columns = append(columns, fmt.Sprintf("c%d %s", i, c.Type))
	}
	at := question.FindStringIndex(text)[0]
	return fmt.Sprintf("SET 'pipeline.name' = '%s';\nSET 'parallelism.default' = '%d';\nSET 'state.backend.type' = '%s';\n%sCREATE TABLE nowhere (%s) WITH ('connector' = 'blackhole');\nINSERT INTO nowhere\n%s",
		name, max(o.Parallelism, 1), o.State, text[:at], strings.Join(columns, ", "), text[at:]), nil
}
