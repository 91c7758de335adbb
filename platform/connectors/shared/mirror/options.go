package mirror

import (
	"github.com/weirstream/weir/platform/record/connector"
)

// Suffix turns the name of a connector into the name of its mirror connector.
const Suffix = "-mirror"

// SchemaField is the option of both ends that names the set of tables.
var SchemaField = connector.Field{Name: "schema_name", Type: connector.Text, Role: connector.RoleLocation, Public: true, Required: true,
	Doc: "The schema, database, namespace or topic prefix that contains the tables."}

// The values of TypesField.
const (
	NativeTypes = "native"
	StringTimes = "string_times"
	TypedTimes  = "typed"
)

// TypesField is the source option that selects the types of the values in events.
var TypesField = connector.Field{Name: "types", Type: connector.Text, Role: connector.RoleTuning, Default: TypedTimes,
	Doc: "How column types are mapped. CREATE DATABASE chooses a default that suits the destination.", Choices: []connector.Choice{
		{Name: NativeTypes, Doc: "keep the database's text for decimals, arrays, dates and times, for a destination of the same kind"},
		{Name: StringTimes, Doc: "read dates and times as strings, which preserves infinity and zero dates"},
		{Name: TypedTimes, Doc: "read dates and times as SQL types, and reject the rows whose values do not fit"}}}

// DestinationField is the source option that makes a new destination receive all rows.
var DestinationField = connector.Field{Name: "destination", Type: connector.Text, Role: connector.RoleTuning,
	Doc: "A digest of the destination, which CREATE DATABASE sets. If it changes, all tables are copied again."}

// SourceFields are the options of every mirror source.
var SourceFields = []connector.Field{
	SchemaField, TypesField, DestinationField,
	{Name: "include", Type: connector.Text, Role: connector.RoleTuning, Public: true, Doc: "A regular expression for the whole names of the tables to mirror. By default, all tables are mirrored."},
	{Name: "exclude", Type: connector.Text, Role: connector.RoleTuning, Public: true, Doc: "A regular expression for the whole names of the tables to skip."},
	{Name: "on_data_lost", Type: connector.Text, Role: connector.RoleTuning, Default: string(connector.FailOnLoss), Doc: "What to do if changes cannot be read from the log.", Choices: []connector.Choice{
		{Name: string(connector.FailOnLoss), Doc: "mark the table as stale, or fail the job if all tables are affected"},
		{Name: string(connector.ResyncOnLoss), Doc: "resynchronize the affected tables"}}},
}

// The values of OnDropField.
const (
	KeepDropped = "keep"
	DropDropped = "drop"
	StopDropped = "stop"
)

// OnDropField is the sink option with the policy for destructive schema changes.
var OnDropField = connector.Field{Name: "on_drop", Type: connector.Text, Role: connector.RoleTuning, Default: KeepDropped,
	Doc: "What to do if the source drops a table or a column, or changes a column to a type that cannot hold its values.", Choices: []connector.Choice{
		{Name: KeepDropped, Doc: "keep the destination's table or column, under another name if its name is needed"},
		{Name: DropDropped, Doc: "drop it, if Weir created the table or the destination is exclusive"},
		{Name: StopDropped, Doc: "mark the table as stale"}}}
