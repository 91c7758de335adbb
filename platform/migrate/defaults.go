package migrate

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/weirstream/weir/platform/engine/operator/sink"
	"github.com/weirstream/weir/platform/plan/physical"
	"github.com/weirstream/weir/platform/plan/pipelinespec"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// formerDefaults returns the options whose defaults have changed in 0.5, and on which state can depend.
func formerDefaults() map[string]string {
	defaults := map[string]string{pipelinespec.StrictOption: "false", pipelinespec.InexactOption: "true"}
	for _, name := range pipelinespec.TableDefaults {
		defaults[name] = "false"
	}
	return defaults
}

// textKeySinks are the connectors that wrote the sign of a zero in a key before 0.5.
var textKeySinks = []string{"topic", "kafka", "nats-kv", "redis", "elasticsearch"}

// markSignedZeros marks the sinks whose destinations can have entries under the key -0.
func markSignedZeros(g *jobgraph.Graph, plan *physical.Plan) (err error) {
	for _, n := range plan.Nodes {
		if c, ok := n.Config.(sink.Config); ok && slices.Contains(textKeySinks, c.Connector) && c.FloatKeys(n.Input(0).Schema) != nil {
			c.SignedZeros, g.Defaults[pipelinespec.SignedZerosDefault] = true, strings.Join(textKeySinks, ",")
			if n.Stored.Config, err = json.Marshal(c); err != nil {
				return fmt.Errorf("operator %s: %w", n.Stored.ID, err)
			}
		}
	}
	return nil
}

// withFewestDefaults returns a plan that continues a script with today's default of each option that makes no difference to
// its state and results.
func withFewestDefaults(p Pipeline, plan *pipelinespec.Pipeline) (*pipelinespec.Pipeline, error) {
	if !IsFormer(p.Graph) || !plan.SQL {
		return plan, nil
	}
	for _, option := range slices.Sorted(maps.Keys(plan.Defaults)) {
		if slices.Contains(pipelinespec.TableDefaults, option) {
			continue // the compiler has removed those that make no difference
		}
		if option == pipelinespec.SignedZerosDefault {
			continue // the destination depends on it
		}
		fewer := maps.Clone(plan.Defaults)
		delete(fewer, option)
		compiled, err := p.Compile(fewer)
		if err != nil {
			return nil, err
		}
		if compiled == nil {
			continue
		}
		compiled = withTimeLimits(compiled, p.Graph)
		if err := p.Continues(compiled); err == nil {
			plan = compiled
		} else if !errors.As(err, new(*ChangeError)) {
			return nil, err
		}
	}
	return plan, nil
}

// DiscardsDeadLetters reports whether a dead-letter topic has the retention that was the default before 0.5.
func DiscardsDeadLetters(r catalog.Retention) bool {
	return r == catalog.Retention{MaxAgeMs: (30 * 24 * time.Hour).Milliseconds(), MaxBytes: 64 << 20}
}
