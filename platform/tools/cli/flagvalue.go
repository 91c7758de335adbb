package cli

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// flagValueError explains an invalid flag value without the internals of Go's parsers.
func flagValueError(cmd *cobra.Command, invalid *pflag.InvalidValueError) error {
	flag, value := invalid.GetFlag(), invalid.GetValue()
	reason, hint := invalid.Unwrap().Error(), "see: "+cmd.CommandPath()+" --help"
	switch kind := flag.Value.Type(); {
	case kind == "duration":
		reason = "expected a duration such as 500ms, 10s, 24h or 7d"
	case kind == "bool":
		reason = "expected true or false"
	case strings.HasPrefix(kind, "uint"):
		reason = "expected a non-negative integer"
	case strings.HasPrefix(kind, "int"):
		reason = "expected an integer"
	case strings.HasPrefix(kind, "float"):
		reason = "expected a number"
	}
	if strings.Contains(reason, fmt.Sprintf("%q", value)) {
		return usageError(fmt.Errorf("--%s: %s", flag.Name, reason), "%s", hint)
	}
	return usageError(fmt.Errorf("invalid value %q for --%s: %s", value, flag.Name, reason), "%s", hint)
}
