// Package datagen is a source of generated rows, with the options of Flink's datagen connector. Each row depends only on
// the seed and its row number, so a replay returns the same rows.
package datagen

import (
	"context"
	"encoding/json"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/connector"
)

// Connector describes the connector.
var Connector = connector.Connector{
	Name:   "datagen",
	Doc:    "Generates rows for any schema, for testing and benchmarking.",
	Source: &connector.SourceKind{Capabilities: connector.SourceCapabilities{Replay: connector.ReplayGenerated}, Spec: spec, About: about, Open: open},
}

// Limits, and the defaults that the option descriptions mention.
const (
	maxSplits     = 256
	maxRowBytes   = 4 << 20
	defaultLength = 100 // of a string
	defaultItems  = 3   // of a list or a map
	timesRate     = 10_000
)

// RateFields are the options that determine which rows are generated, and when.
var RateFields = []connector.Field{
	{Name: "rows_per_second", Also: []string{"rows-per-second"}, Type: connector.Number, Role: connector.RoleSelection, Default: "10000",
		Doc: "The number of rows per second across all splits. If set to 0, rows are generated as fast as they are consumed, and their timestamps advance as " +
			"if the rate were 10000 rows per second."},
	{Name: "number_of_rows", Also: []string{"number-of-rows"}, Type: connector.Number, Role: connector.RoleSelection, Default: "0", Doc: "The total number of rows. If set to 0, the source is unbounded unless a sequence column has an end value."},
	{Name: "seed", Type: connector.Number, Role: connector.RoleSelection, Default: "0", Doc: "The random seed. A different seed generates different rows."},
	{Name: "start_time", Type: connector.Text, Role: connector.RoleSelection, Doc: "The timestamp of the first row, such as 2026-01-02T15:04:05Z. Defaults to the time at which the source is first opened."},
	{Name: "splits", Also: []string{"scan.parallelism"}, Type: connector.Number, Role: connector.RoleProgress, Default: "1", Doc: "The number of splits, which limits the parallelism. Changing it restarts the source from the first row."},
}

var spec = connector.Spec{
	Kind:      "datagen source",
	Normalize: Normalize,
	Doc: "Generates rows deterministically from their row numbers and the seed. Rows follow a fixed schedule: row n is due n / rows_per_second seconds after the first row. The " +
		"schedule advances even while the source is not being read, so the source catches up after a pause. The scheduled time is used as the row's " +
		"timestamp and as the value of its time columns. For nested types, set options under fields.NAME.element (lists), fields.NAME.key and " +
		"fields.NAME.value (maps), or fields.NAME.MEMBER (structs).",
	Fields: append(slices.Clone(RateFields), []connector.Field{
		{Name: "fields.#.kind", Type: connector.Text, Role: connector.RoleEncoding, Doc: "How the column's values are generated. Defaults to random.", Choices: []connector.Choice{
			{Name: random, Doc: "random values within the range"}, {Name: sequence, Doc: "consecutive values from start to end"}}},
		{Name: "fields.#.min", Type: connector.Value, Role: connector.RoleEncoding, Doc: "The minimum random value. Defaults to the minimum of the type, or 0 for floating-point and decimal types."},
		{Name: "fields.#.max", Type: connector.Value, Role: connector.RoleEncoding, Doc: "The maximum random value. Defaults to the maximum of the type, or 1 for floating-point types."},
		{Name: "fields.#.max_past", Also: []string{"fields.#.max-past"}, Type: connector.Duration, Role: connector.RoleEncoding, Doc: "How far in the past a random timestamp can be, relative to the row's timestamp. Defaults to 0."},
		{Name: "fields.#.length", Type: connector.Number, Role: connector.RoleEncoding, Doc: "The length of random strings, lists and maps. Defaults to 100 for strings and 3 for lists and maps."},
		{Name: "fields.#.var_len", Also: []string{"fields.#.var-len"}, Type: connector.Flag, Role: connector.RoleEncoding, Doc: "Generate strings of random length, between 1 and the value of the length option."},
		{Name: "fields.#.start", Type: connector.Value, Role: connector.RoleEncoding, Doc: "The first value of a sequence. Defaults to 0."},
		{Name: "fields.#.end", Type: connector.Value, Role: connector.RoleEncoding, Doc: "The last value of a sequence. The source finishes when this value is reached."},
		{Name: "fields.#.null_rate", Also: []string{"fields.#.null-rate"}, Type: connector.Value, Role: connector.RoleEncoding, Doc: "The fraction of values that are NULL, from 0 to 1. Defaults to 0."},
	}...),
}

func about(v connector.Values, columns *schema.Schema) (connector.SourceTraits, error) {
	if columns == nil {
		return connector.SourceTraits{}, fmt.Errorf("%s: no columns are declared; declare the columns that the source should generate", spec.Kind)
	}
	s, err := newSource(v, columns, nil)
	if err != nil {
		return connector.SourceTraits{}, err
	}
	traits := connector.SourceTraits{Bounded: s.ends}
	for _, f := range columns.Fields { // a column with options is never pruned: it may end the source
		if slices.ContainsFunc(v.Given(), func(name string) bool { return strings.HasPrefix(name, "fields."+f.Name+".") }) {
			traits.Needs = append(traits.Needs, f.Name)
		}
	}
	return traits, nil
}

func open(_ context.Context, _ connector.Env, v connector.Values, columns *schema.Schema) (connector.Source, error) {
	s, err := newSource(v, columns, nil)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", connector.ErrPermanent, err)
	}
	return s, nil
}

type source struct {
	columns *schema.Schema
	values  connector.Values
	custom  Generator // nil for datagen's own values
	seed    uint64
	splits  uint64
	last    uint64 // the number of rows
	ends    bool   // the options set the end, not just the range of a type
	clock
}

func newSource(v connector.Values, columns *schema.Schema, custom Generator) (*source, error) {
	s := &source{custom: custom, columns: columns, values: v, seed: uint64(v.Number("seed")), splits: uint64(v.Number("splits")), last: math.MaxInt64,
		clock: clock{rate: uint64(v.Number("rows_per_second")), paced: true}}
	if s.splits < 1 || s.splits > maxSplits {
		return nil, spec.Fault("splits", "must be between 1 and %d", maxSplits)
	}
	if n := uint64(v.Number("number_of_rows")); n > 0 {
		s.last, s.ends = n, true
	}
	if s.rate == 0 {
		s.rate, s.paced = timesRate, false
	}
	s.start = time.Now().UnixMicro()
	if text := v.Text("start_time"); text != "" {
		at, err := time.Parse(time.RFC3339Nano, text)
		if err != nil {
			return nil, spec.Fault("start_time", "invalid timestamp %q: expected a value such as 2026-01-02T15:04:05Z", text)
		}
		s.start = at.UnixMicro()
	}
	m, err := newMaker(s)
	if err != nil {
		return nil, err
	}
	s.last, s.ends = min(s.last, m.last), s.ends || m.ends
	return s, nil
}

// Splits partitions the rows by row number.
func (s *source) Splits(context.Context) ([]connector.Split, error) {
	out := make([]connector.Split, s.splits)
	for i := range out {
		out[i].ID = fmt.Sprintf("%d/%d", i, s.splits)
	}
	return out, nil
}

// position contains the next row and the clock of the earlier rows.
type position struct {
	Row   *uint64 `json:"row"`
	Start int64   `json:"start"` // microseconds
	Rate  uint64  `json:"rate"`
}

// Open starts reading a split after a position.
func (s *source) Open(_ context.Context, split connector.Split, after connector.Position) (connector.Reader, error) {
	var i, of uint64
	if _, err := fmt.Sscanf(split.ID, "%d/%d", &i, &of); err != nil || i >= of || of != s.splits {
		return nil, fmt.Errorf("datagen: %w: split %q is not one of the source's %d splits", connector.ErrPermanent, split.ID, s.splits)
	}
	m, err := newMaker(s)
	if err != nil {
		return nil, err
	}
	r := &reader{source: s, maker: m, clock: s.clock, next: i}
	if after != nil {
		var p position
		if err := json.Unmarshal(after, &p); err != nil || p.Row == nil || p.Rate == 0 {
			return nil, fmt.Errorf("datagen: %w: invalid position %.100q", connector.ErrPermanent, after)
		}
		r.next = *p.Row
		r.resume(*p.Row, clock{start: p.Start, rate: p.Rate})
	}
	return r, nil
}

// Close does nothing.
func (*source) Close() error { return nil }
