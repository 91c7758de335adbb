// Package filejoin plans the inner join of pipeline files, which runs as an ordered equijoin.
package filejoin

import (
	"slices"
	"strings"
	"time"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator/join/equijoin"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
)

// Kind is the operator's name in pipeline files.
const Kind = "join"

// The inputs.
const (
	left  = 0
	right = 1
	sides = 2
)

var sideNames = [sides]string{"left", "right"}

// Config is the operator's configuration in a pipeline file.
type Config struct {
	// RightKey names the right input's key columns where they are not those of the left.
	RightKey []string `json:"right_key,omitempty"`
	// RightPrefix goes before the names of the right input's columns in the output.
	RightPrefix string `json:"right_prefix,omitempty"`
	// TTL, such as 24h, is how long a row waits for its matches; empty: for ever.
	// A row that is taken back after that takes nothing back.
	TTL string `json:"ttl,omitempty"`
	// Retracting is set by the planner: which inputs are changelogs.
	Retracting [sides]bool `json:"retracting"`
}

// Plan checks a configuration against the inputs and infers the output: the
// left columns, then the right ones without the key, which is equal.
func Plan(c Config, inputs []native.Input, key []string) (native.Plan, error) {
	switch {
	case len(inputs) != sides:
		return native.Plan{}, native.Refuse("specify both inputs, as in 'inputs: [left, right]'", "a join requires two inputs, got %d", len(inputs))
	case len(key) == 0:
		return native.Plan{}, native.Refuse("add a 'key' field to the operator, as in 'key: [column, …]'", "a join requires a key")
	}
	c.Retracting = [sides]bool{inputs[left].Changelog, inputs[right].Changelog}
	if _, err := c.ttl(); err != nil {
		return native.Plan{}, err
	}
	if len(c.RightKey) == 0 {
		c.RightKey = key
	}
	keys := [][]string{key, c.RightKey}
	out, err := c.output(inputs[left].Schema, inputs[right].Schema, keys)
	return native.Plan{Config: c, Output: out, Key: keys}, err
}

// Translate implements native.Translator.
func (c Config) Translate([]native.Input, *schema.Schema) (string, any, error) {
	ttl, err := c.ttl()
	return equijoin.Kind, equijoin.Config{
		Join: equijoin.Inner, RightKey: c.RightKey, RightPrefix: c.RightPrefix, TTLMs: [sides]int64{ttl.Milliseconds(), ttl.Milliseconds()}, Ordered: true,
	}, err
}

func (c *Config) ttl() (time.Duration, error) {
	if c.TTL == "" {
		return 0, nil
	}
	d, err := time.ParseDuration(c.TTL)
	if err != nil || d < time.Millisecond {
		return 0, native.Refuse("use a duration of at least 1ms, such as 90m or 24h", "ttl: invalid duration %q", c.TTL)
	}
	return d, nil
}

func (c *Config) output(l, r *schema.Schema, keys [][]string) (*schema.Schema, error) {
	if len(keys[left]) != len(keys[right]) {
		return nil, native.Refuse("list the same number of columns for both inputs", "'right_key' lists %d columns, but 'key' lists %d", len(keys[right]), len(keys[left]))
	}
	var fields []schema.Field
	for s, in := range []*schema.Schema{l, r} {
		for _, name := range keys[s] {
			if in.Index(name) < 0 {
				return nil, native.Refuse("its columns are "+strings.Join(in.Names(), ", "), "the %s input has no key column %q", sideNames[s], name)
			}
		}
		for _, f := range in.Fields {
			if s == right && slices.Contains(keys[s], f.Name) {
				continue
			}
			if f.Type.Kind.Nested() {
				return nil, native.Refuse("remove or flatten the column with a project operator upstream", "column %s of the %s input has type %s, which a join cannot store", f.Name, sideNames[s], f.Type)
			}
			if s == right {
				f.Name = c.RightPrefix + f.Name
			}
			fields = append(fields, f)
		}
	}
	for i := range keys[left] {
		a, b := l.Fields[l.Index(keys[left][i])], r.Fields[r.Index(keys[right][i])]
		if !a.Type.Kind.Keyable() || !comparable(a.Type.Kind, b.Type.Kind) {
			return nil, native.Refuse("cast both columns to the same type upstream", "the key columns %s:%s and %s:%s have different types", a.Name, a.Type, b.Name, b.Type)
		}
	}
	out, err := schema.New(fields...)
	if err != nil {
		return nil, native.Refuse("rename one of the columns with a project operator upstream, or set right_prefix", "invalid output columns: %v", err)
	}
	return out, nil
}

// comparable says whether values of two kinds have one canonical form in keys.
func comparable(a, b schema.Kind) bool {
	float := func(k schema.Kind) bool { return k == schema.Float32 || k == schema.Float64 }
	return a == b || a.Integer() && b.Integer() || float(a) && float(b)
}
