package physical

import (
	"encoding/json"
	"fmt"

	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// Edit changes the configuration of an operator. It decodes all of it, so that no field is lost.
func Edit[C any](o *jobgraph.Operator, edit func(*C) error) error {
	c, err := Load[C](o)
	if err != nil {
		return err
	}
	if err := edit(c); err != nil {
		return err
	}
	encoded, err := json.Marshal(c)
	if err != nil {
		return fmt.Errorf("cannot encode the configuration of operator %s: %w", o.ID, err)
	}
	o.Config = encoded
	return nil
}

// EditOptions changes the connector options in the configuration of a source or a sink.
func EditOptions(options *json.RawMessage, edit func(map[string]json.RawMessage)) (err error) {
	fields := map[string]json.RawMessage{}
	if len(*options) > 0 {
		if err := json.Unmarshal(*options, &fields); err != nil {
			return err
		}
	}
	edit(fields)
	*options, err = json.Marshal(fields)
	return err
}
