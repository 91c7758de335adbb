package cli

import (
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"go.yaml.in/yaml/v3"

	"github.com/weirstream/weir/platform/base/nearest"
	"github.com/weirstream/weir/platform/record/format/charset"
)

// maxSettings is the maximum size of a configuration file.
const maxSettings = 1 << 20

// ofClients are the flags that control an invocation of the CLI, and do not apply to a long-running process.
var ofClients = map[string]bool{"help": true, "config": true, "server": true, "namespace": true, "quiet": true, "no-color": true}

// settings lets a long-running process also read its flags from the environment and from a file. The variables have
// their own prefix, because the names without it belong to clients. The command line has the highest precedence, and
// the file the lowest.
func (a *app) settings(cmd *cobra.Command, prefix string) {
	path := cmd.Flags().String("config", "", "YAML file of flag values, such as data-dir: /var/lib/weir (or "+prefix+"CONFIG)")
	must(cmd.MarkFlagFilename("config", "yaml", "yml"))
	cmd.Long += fmt.Sprintf(`

You can also set each flag in the environment (--data-dir as %sDATA_DIR)
or in the YAML file given by --config (as data-dir). The command line overrides the
environment, which overrides the file.`, prefix)
	cmd.PreRunE = func(cmd *cobra.Command, _ []string) error {
		errs := []error{a.rejectRemovedVariables(cmd.Flags(), prefix)}
		cmd.Flags().VisitAll(func(f *pflag.Flag) {
			name := envName(prefix, f.Name)
			if value := a.env.Getenv(name); value != "" && !f.Changed && (f.Name == "config" || !ofClients[f.Name]) {
				if err := cmd.Flags().Set(f.Name, value); err != nil {
					errs = append(errs, fmt.Errorf("%s: %w", name, err))
				}
			}
		})
		if err := errors.Join(errs...); err != nil {
			return usageError(err, "correct or unset the environment variable")
		}
		if *path == "" {
			return nil
		}
		if err := fromFile(cmd.Flags(), *path); err != nil {
			return usageError(fmt.Errorf("config file %s: %w", *path, err), "use one flag per line, such as data-dir: /var/lib/weir")
		}
		return nil
	}
}

// envName returns the environment variable for a flag.
func envName(prefix, flag string) string {
	return prefix + strings.ToUpper(strings.ReplaceAll(flag, "-", "_"))
}

// fromFile sets the flags that are not set yet.
func fromFile(flags *pflag.FlagSet, path string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	text, err := io.ReadAll(io.LimitReader(f, maxSettings+1))
	if err != nil {
		return err
	}
	if len(text) > maxSettings {
		return fmt.Errorf("the file is larger than %d KiB", maxSettings>>10)
	}
	if text, err = charset.Text(text, ""); err != nil {
		return err
	}
	var file yaml.Node
	if err := yaml.Unmarshal(text, &file); err != nil || file.Kind == 0 {
		return err // nil for an empty file
	}
	root := file.Content[0]
	if root.Kind == yaml.ScalarNode && root.Tag == "!!null" {
		return nil // comments alone
	}
	if root.Kind != yaml.MappingNode {
		return fmt.Errorf("line %d: expected a mapping with entries of the form NAME: VALUE", root.Line)
	}
	var known []string
	flags.VisitAll(func(f *pflag.Flag) {
		if !ofClients[f.Name] {
			known = append(known, f.Name)
		}
	})
	var errs []error
	seen := map[string]bool{}
	for i := 0; i+1 < len(root.Content); i += 2 {
		key, value := root.Content[i], root.Content[i+1]
		name := strings.ReplaceAll(key.Value, "_", "-")
		if err := setFrom(flags, name, value, known, seen); err != nil {
			errs = append(errs, fmt.Errorf("line %d: %s: %w", key.Line, key.Value, err))
		}
	}
	return errors.Join(errs...)
}

func setFrom(flags *pflag.FlagSet, name string, value *yaml.Node, known []string, seen map[string]bool) error {
	f := flags.Lookup(name)
	switch {
	case f == nil || ofClients[name]:
		if fix := removedFlagFix(flags, name, func(flag string) string { return flag }); fix != "" {
			return fmt.Errorf("unknown flag; %s", fix)
		}
		if near := nearest.Suggest(name, known); near != "" {
			return fmt.Errorf("unknown flag; %s", near)
		}
		return errors.New("unknown flag")
	case seen[f.Name]:
		return errors.New("duplicate key")
	}
	seen[f.Name] = true
	if f.Changed {
		return nil
	}
	if value.Kind == yaml.AliasNode {
		value = value.Alias
	}
	text := value.Value
	switch value.Kind {
	case yaml.ScalarNode:
		if value.Tag == "!!null" {
			return nil
		}
	case yaml.SequenceNode:
		if _, isList := f.Value.(pflag.SliceValue); !isList {
			return errors.New("expected a single value, not a list")
		}
		parts := make([]string, len(value.Content))
		for i, part := range value.Content {
			if part.Kind != yaml.ScalarNode {
				return errors.New("expected a list of strings")
			}
			parts[i] = part.Value
		}
		text = strings.Join(parts, ",")
	default:
		return errors.New("expected a string, a number or a boolean")
	}
	return flags.Set(name, text)
}
