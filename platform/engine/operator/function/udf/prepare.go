package udf

import (
	"context"
	"encoding/json"
	"fmt"
)

// Prepare compiles the module, which takes seconds if it is not cached.
func (o *Operator) Prepare(ctx context.Context, config json.RawMessage) error {
	var c Config
	if err := json.Unmarshal(config, &c); err != nil {
		return fmt.Errorf("read configuration: %w", err)
	}
	if c.Canary != nil {
		if _, _, err := o.deps.Modules.Module(ctx, c.Canary.Others.Module); err != nil {
			return err
		}
	}
	_, _, err := o.deps.Modules.Module(ctx, c.Module)
	return err
}
