package manifest

import (
	"errors"
	"fmt"

	"github.com/weirstream/weir/abi"
)

// Awaits reports whether the function's handlers can await requests to endpoints.
func (f *Function) Awaits() bool { return len(f.Endpoints) > 0 }

func (m *Manifest) checkEndpoints(f *Function) error {
	switch {
	case !f.Awaits():
		return nil
	case m.ABI.Minor < abi.AwaitMinor:
		return fmt.Errorf("endpoints require ABI %d.%d, but the module declares %d.%d", abi.Major, abi.AwaitMinor, m.ABI.Major, m.ABI.Minor)
	case f.Type != "":
		return errors.New("stateful functions cannot await endpoints: use an HTTP request with a response handler, or a keyed function")
	case !f.Keyed():
		return errors.New("only keyed functions can await endpoints: declare a key, which determines the rows that stay in order")
	case f.PlainInputs() < len(f.Inputs):
		return errors.New("a function with broadcast inputs cannot await endpoints: split it into two functions")
	}
	if err := atMost("states in a function with endpoints", len(f.State), abi.MaxAwaitingStates); err != nil {
		return err
	}
	if err := atMost("endpoints", len(f.Endpoints), abi.MaxEndpoints); err != nil {
		return err
	}
	seen := names{}
	for _, name := range f.Endpoints {
		if err := seen.add("endpoint", name); err != nil {
			return err
		}
	}
	return nil
}
