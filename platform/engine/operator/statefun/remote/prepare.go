package remote

import (
	"context"
	"encoding/json"
	"fmt"
)

// Prepare compiles the modules that are used as endpoints.
func (o *Operator) Prepare(ctx context.Context, config json.RawMessage) error {
	var c Config
	if err := json.Unmarshal(config, &c); err != nil {
		return fmt.Errorf("read configuration: %w", err)
	}
	for _, p := range c.places() {
		if p.Module.Module == "" {
			continue
		}
		if _, _, err := o.modules.Modules.Module(ctx, p.Module.Module); err != nil {
			return err
		}
	}
	return nil
}
