package database

import (
	"errors"
	"fmt"

	"github.com/weirstream/weir/platform/record/connector"
)

// AtLeastOnce is a choice of DeliveryField.
const AtLeastOnce = "at-least-once"

// DeliveryField is the option for a sink's delivery guarantee.
var DeliveryField = connector.Field{Name: "delivery", Also: []string{"sink.delivery-guarantee"}, Type: connector.Text, Role: connector.RoleTuning, Default: "exactly-once", Doc: "The delivery guarantee of a sink that is defined in SQL. In a pipeline file, use the sink's guarantee field.",
	Choices: []connector.Choice{{Name: "exactly-once", Doc: "rows become visible when their checkpoint completes"}, {Name: AtLeastOnce, Doc: "rows may be written again after a failure, and appended rows become visible immediately"}}}

// MarksField is the option that names the checkpoint table.
var MarksField = connector.Field{Name: "checkpoint_table", Type: connector.Text, Role: connector.RoleTuning, Public: true, Default: "weir_checkpoints",
	Doc: "The table in which each task records its last committed checkpoint. It is created if it does not exist. Do not delete its rows while the " +
		"corresponding pipelines exist."}

// CreateTableField is the option that lets a sink create its table.
var CreateTableField = connector.Field{Name: "create_table", Type: connector.Flag, Role: connector.RoleTuning,
	Doc: "Create the table if it does not exist. The new table has the sink's columns and uses the sink's key as its primary key. An existing table is never altered."}

// DriverField accepts and ignores Flink's JDBC driver class.
var DriverField = connector.Field{Name: "driver", Type: connector.Text, Role: connector.RoleTuning, Doc: "Accepted for compatibility with Flink, but has no effect."}

// Traits returns the traits of a sink with the given options.
func Traits(v connector.Values) connector.SinkTraits {
	traits := connector.SinkTraits{Takes: []connector.Mode{connector.Append}, Guarantees: []connector.Guarantee{connector.ExactlyOnce, connector.AtLeastOnce}}
	if v.Text(DeliveryField.Name) == AtLeastOnce {
		traits.Guarantees = traits.Guarantees[1:]
	}
	if v.Text("key") != "" {
		traits.Takes = append(traits.Takes, connector.Upsert)
	}
	return traits
}

// NoColumn returns the error for an unknown column, with a suggestion if there is a similar name.
func NoColumn(table, name string, names []string) error {
	if near := connector.Nearest(name, names); near != "" {
		return noColumnError{connector.Permanentf(nil, "table %s has no column %q: did you mean %q?", table, name, near)}
	}
	return noColumnError{connector.Permanentf(nil, "table %s has no column %q; its columns are %s", table, name, join(names))}
}

type noColumnError struct{ error }

func (e noColumnError) Unwrap() error { return e.error }

// InTable adds the name of a table to an error, unless the error is from NoColumn, which already names it.
func InTable(table string, err error) error {
	if errors.As(err, new(noColumnError)) {
		return err
	}
	return fmt.Errorf("table %s: %w", table, err)
}
