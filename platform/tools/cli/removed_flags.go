package cli

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/spf13/pflag"
)

// removedFlags maps the name of a removed flag to the flag that replaces it. It exists because an unknown environment
// variable is not an error, so a process would otherwise run without a limit that its operator has set.
var removedFlags = map[string]string{
	"first-tokens":  "initial-tokens",
	"folders":       "directories",
	"for":           "duration",
	"guest-time":    "cpu",
	"if-missing":    "if-not-exists",
	"least":         "min-workers",
	"log-max-bytes": "nats-max-bytes",
	"metrics-every": "metrics-interval",
	"most":          "max-workers",
	"nats-auth":     "auth",
	"traces-share":  "traces-sample-rate",
}

// removedFlagFix returns the fix for a removed flag of a command, or an empty string if name is not one. spell formats
// the name of the replacement.
func removedFlagFix(flags *pflag.FlagSet, name string, spell func(flag string) string) string {
	replacement, ok := removedFlags[name]
	switch {
	case !ok || flags.Lookup(replacement) == nil:
		return ""
	case replacement == "auth":
		return "delete this setting, because " + spell(replacement) + " now also applies to the NATS port"
	}
	return "use " + spell(replacement) + " instead"
}

// rejectRemovedVariables returns an error for each environment variable of a removed flag that is set.
func (a *app) rejectRemovedVariables(flags *pflag.FlagSet, prefix string) error {
	spell := func(flag string) string { return envName(prefix, flag) }
	var errs []error
	for _, name := range slices.Sorted(maps.Keys(removedFlags)) {
		if fix := removedFlagFix(flags, name, spell); fix != "" && a.env.Getenv(spell(name)) != "" {
			errs = append(errs, fmt.Errorf("%s: unknown flag; %s", spell(name), fix))
		}
	}
	return errors.Join(errs...)
}

// removedFlagHint returns the hint for a flag error that a removed flag has caused, or an empty string.
func removedFlagHint(flags *pflag.FlagSet, err error) string {
	unknown, ok := errors.AsType[*pflag.NotExistError](err)
	if !ok {
		return ""
	}
	return removedFlagFix(flags, unknown.GetSpecifiedName(), func(flag string) string { return "--" + flag })
}
