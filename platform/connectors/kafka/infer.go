package kafka

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/format"
	formats "github.com/weirstream/weir/platform/record/format/all"
)

// inferColumns returns the columns of the latest schemas of the topic's values and keys. JSON is sampled, and other
// formats without a schema registry have no columns.
//
// The description's key is the record key, which identifies a row only in an upsert stream or a changelog.
func inferColumns(ctx context.Context, env connector.Env, v connector.Values) (d connector.Description, err error) {
	name := v.Text("format")
	if name == "json" {
		d.Sampled, err = sampleColumns(ctx, env, v)
		return d, err
	}
	if !formats.IsFramed(name) {
		return d, nil
	}
	if err := checkRegistry(sourceSpec, v); err != nil {
		return d, err
	}
	if severalTopics(v) && !v.Has("subject") {
		return d, sourceSpec.Fault("subject", "this option is required to infer columns from a topic list or a topic pattern")
	}
	var latest format.Schema
	if d.Columns, latest, err = latestColumns(ctx, env, v, name, format.Options{Message: v.Text("message"), WellKnownTypes: v.Flag(wellKnownTypesField.Name)}); err != nil {
		return d, err
	}
	d.Options = map[string]string{}
	if err := inferOption(v, "", latest, &d); err != nil {
		return d, fmt.Errorf("subject %s: %w", subjectOf(v), err)
	}
	if framedKey(v) {
		err = inferKey(ctx, env, v, &d)
	}
	return d, err
}

// inferOption ties the format of values or keys to the schema that their columns come from, unless the table already does.
func inferOption(v connector.Values, prefix string, latest format.Schema, d *connector.Description) error {
	options, err := formats.ReaderOptions(latest)
	for name, value := range options {
		if value != "" && !v.Has(prefix+name) {
			d.Options[prefix+name] = value
		}
	}
	return err
}

// inferKey sets the key of a description and its schema, and adds the columns that are only in the record key.
func inferKey(ctx context.Context, env connector.Env, v connector.Values, d *connector.Description) error {
	declared := v.Has("key") && v.Text("value_fields") != exceptKey // so the key's subject does not have to exist yet
	if severalTopics(v) && !v.Has("key_subject") {
		if declared {
			return nil
		}
		return sourceSpec.Fault("key_subject", "this option is required to infer the key from a topic list or a topic pattern")
	}
	keyOptions := (&recordLayout{options: v}).keyRegistry()
	key, latest, err := latestColumns(ctx, env, keyOptions, v.Text("key_format"), format.Options{RecordKey: true})
	if err != nil {
		if declared && (latest.Text != "" || errors.Is(err, connector.ErrPermanent)) { // it is not a record, or not registered
			return nil
		}
		if latest.Text != "" {
			return fmt.Errorf("%w; declare the columns and the PRIMARY KEY", err)
		}
		return err
	}
	if err := inferOption(v, keyPrefix, latest, d); err != nil || declared {
		return err
	}
	var keyOnly []schema.Field
	for _, f := range key.Fields {
		f.Name = v.Text("key_prefix") + f.Name
		switch {
		case v.Has("key") && !slices.Contains(connector.KeyColumns(v.Text("key"), nil), f.Name):
			continue
		case d.Columns.Index(f.Name) >= 0:
		case formats.TellsChanges(v.Text("format")):
			return fmt.Errorf("field %q of subject %s is not a column of the change events: declare a PRIMARY KEY that is unique without it", f.Name, subjectOf(keyOptions))
		case v.Text("value_fields") == exceptKey:
			keyOnly = append(keyOnly, schema.Field{Name: f.Name, Type: f.Type.Null()}) // a record may have no key
		default:
			return fmt.Errorf("field %q of subject %s is not a field of the value: set 'value.fields-include' = '%s'", f.Name, subjectOf(keyOptions), exceptKey)
		}
		d.Key = append(d.Key, f.Name)
	}
	d.Columns, err = schema.New(append(keyOnly, d.Columns.Fields...)...)
	return err
}

// latestColumns returns the latest schema of the subject that the options name, and its columns in a format.
func latestColumns(ctx context.Context, env connector.Env, v connector.Values, name string, o format.Options) (columns *schema.Schema, latest format.Schema, err error) {
	c, err := registryOf(sourceSpec, env, v)
	if err != nil {
		return nil, latest, err
	}
	defer c.Close()
	if latest, err = c.Latest(ctx, subjectOf(v)); err != nil {
		return nil, latest, err
	}
	if columns, err = formats.RegisteredColumns(name, latest, o); err != nil {
		return nil, latest, fmt.Errorf("subject %s: %w", subjectOf(v), err)
	}
	return columns, latest, nil
}
