// Package faker is a source of realistic sample data, with the options and expressions of flink-faker.
package faker

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/connectors/datagen"
	"github.com/weirstream/weir/platform/record/connector"
)

// Name is the name of the connector in job graphs.
const Name = "faker"

// Connector describes the connector.
var Connector = connector.Connector{
	Name: Name,
	Doc:  "Generates realistic sample data from expressions, like flink-faker.",
	Example: `
CREATE TABLE visits (visitor STRING, city STRING, status INT, visited_at TIMESTAMP(3)) WITH (
  'connector' = 'faker', 'rows-per-second' = '10',
  'fields.visitor.expression' = '#{Name.firstName} #{Name.lastName}',
  'fields.city.expression' = '#{Address.city}',
  'fields.status.expression' = '#{regexify ''(200|301|404)''}',
  'fields.visited_at.expression' = '#{date.past ''15'',''SECONDS''}'
);
CREATE TABLE missing (visitor STRING, city STRING) WITH ('connector' = 'print');
INSERT INTO missing SELECT visitor, city FROM visits WHERE status = 404;`,
	Source: &connector.SourceKind{Capabilities: connector.SourceCapabilities{Replay: connector.ReplayGenerated}, Spec: spec, About: about, Open: open},
	Lookup: &connector.LookupKind{Spec: spec, Open: openLookup},
}

var spec = connector.Spec{
	Kind:      "faker source",
	Normalize: datagen.Normalize,
	Doc:       "Generates each value from its column's expression, the row number and the seed, so a replay returns the same rows. The rate is controlled in the same way as in the datagen connector. In a lookup join, every key matches exactly one generated row.",
	Fields: slices.Concat([]connector.Field{
		{Name: "fields.#.expression", Type: connector.Text, Role: connector.RoleEncoding, Doc: "The expression that generates the values of a column. For an array column, it generates the elements. " +
			"Required for every column. For a map, set fields.NAME.key.expression and fields.NAME.value.expression; for a row, set " +
			"fields.NAME.FIELD.expression."},
		{Name: "fields.#.null_rate", Also: []string{"fields.#.null-rate"}, Type: connector.Value, Role: connector.RoleEncoding, Doc: "The fraction of values that are NULL, from 0 to 1. Defaults to 0."},
		{Name: "fields.#.length", Type: connector.Number, Role: connector.RoleEncoding, Doc: "The number of elements of an array or a map. Defaults to 1."},
	}, datagen.RateFields, connector.LookupFields),
}

func about(v connector.Values, columns *schema.Schema) (connector.SourceTraits, error) {
	if columns == nil {
		return connector.SourceTraits{}, fmt.Errorf("%s: declare the columns to generate", spec.Kind)
	}
	_, bounded, err := datagen.NewSource(v, columns, generator(v))
	return connector.SourceTraits{Bounded: bounded}, err
}

func open(_ context.Context, _ connector.Env, v connector.Values, columns *schema.Schema) (connector.Source, error) {
	s, _, err := datagen.NewSource(v, columns, generator(v))
	if err != nil {
		return nil, connector.InvalidConfig(err)
	}
	return s, nil
}

func openLookup(_ context.Context, _ connector.Env, v connector.Values, key []string, columns *schema.Schema) (connector.Lookup, error) {
	l, err := datagen.NewLookup(v, key, columns, generator(v))
	if err != nil {
		return nil, connector.InvalidConfig(err)
	}
	return l, nil
}

// samples is the number of values that are generated to check an expression against its column's type.
const samples = 32

func generator(v connector.Values) datagen.Generator {
	return func(path string, t *schema.Type) (datagen.Value, error) {
		for !v.Has(path+".expression") && strings.HasSuffix(path, ".element") {
			path = strings.TrimSuffix(path, ".element")
		}
		option := path + ".expression"
		if !v.Has(option) {
			return nil, spec.Fault(option, "this option is required; set it to an expression such as #{Name.firstName} or #{number.numberBetween '1','10'}")
		}
		generate, err := compile(v.Text(option))
		if err != nil {
			return nil, spec.Fault(option, "%v", err)
		}
		source := new(rand.PCG)
		d := &draw{Rand: rand.New(source)} //nolint:gosec // sample data
		value := func(to *frame.ColumnBuilder, seed uint64, at int64) error {
			source.Seed(seed, 0)
			d.text, d.now = d.text[:0], at
			if generate(d); !appendValue(to, d.text) {
				return spec.Fault(option, "the expression generates %.60q, which is not a valid value for the column's type", d.text)
			}
			return nil
		}
		scratch := frame.NewBuilder(&schema.Schema{Fields: []schema.Field{{Name: "sample", Type: *t}}})
		for seed := uint64(0); seed < samples && err == nil; seed++ {
			err = value(scratch.Column(0), seed, 0)
		}
		return value, err
	}
}
