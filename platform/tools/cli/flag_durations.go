package cli

import (
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/weirstream/weir/platform/base/duration"
)

// durationFlag is a duration flag that also accepts days.
type durationFlag struct{ pflag.Value }

// Set implements pflag.Value.
func (f durationFlag) Set(text string) error {
	d, err := duration.Parse(text)
	if err != nil {
		return err
	}
	return f.Value.Set(d.String())
}

// acceptDays makes the duration flags of cmd and its subcommands accept values such as 7d.
func acceptDays(cmd *cobra.Command) {
	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		if f.Value.Type() != "duration" {
			return
		}
		if f.Value = (durationFlag{f.Value}); f.DefValue == "0s" {
			f.DefValue = "0" // the help omits this default, but recognizes 0s only for pflag's own type
		}
	})
	for _, sub := range cmd.Commands() {
		acceptDays(sub)
	}
}
