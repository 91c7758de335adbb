package cli

import (
	"errors"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// others maps command names from other programs to Weir's. They are grouped by parent command, where "" matches any
// command that has such a subcommand.
var others = map[string]map[string]string{
	"": {
		"describe": "info", "get": "info", "show": "info", "inspect": "info", "status": "info",
		"remove": "delete", "destroy": "delete", "new": "create", "add": "create",
	},
	"pipeline": {
		"describe": "status NAME", "get": "status NAME", "show": "status NAME", "info": "status NAME", "inspect": "status NAME", "ps": "list",
		"start": "resume NAME", "restart": "stop NAME, then: weir pipeline resume NAME", "run": "apply FILE", "kill": "stop NAME", "pause": "stop NAME", "cancel": "stop NAME",
		"create": "apply FILE", "deploy": "apply FILE", "submit": "apply FILE", "update": "apply FILE", "push": "apply FILE", "scale": "rescale NAME --parallelism N", "log": "logs NAME",
		"history": "revisions NAME", "versions": "revisions NAME", "undo": "rollback NAME", "revert": "rollback NAME",
	},
	"topic": {
		"consume": "read NAME --from start", "subscribe": "read NAME", "tail": "read NAME", "cat": "read NAME --from start --until-end", "get": "read NAME --from start",
		"produce": "publish NAME --file FILE", "send": "publish NAME --file FILE", "write": "publish NAME --file FILE",
	},
	"module": {"upload": "push FILE.wasm", "create": "push FILE.wasm", "add": "push FILE.wasm", "apply": "push FILE.wasm"},
	"weir": {
		"deploy": "apply, or for one file: weir pipeline apply FILE", "validate": "pipeline validate FILE",
		"status": "pipeline status NAME", "describe": "pipeline status NAME", "get": "pipeline list", "list": "pipeline list", "ps": "pipeline list", "ls": "pipeline list",
		"start": "server --data-dir DIR, or for a pipeline: weir pipeline resume NAME", "restart": "pipeline stop NAME, then: weir pipeline resume NAME",
		"resume": "pipeline resume NAME", "stop": "pipeline stop NAME", "cancel": "pipeline stop NAME", "delete": "pipeline delete NAME", "logs": "pipeline logs NAME", "rescale": "pipeline rescale NAME --parallelism N",
		"consume": "topic read NAME --from start", "read": "topic read NAME --from start", "subscribe": "topic read NAME",
		"produce": "topic publish NAME --file FILE", "publish": "topic publish NAME --file FILE", "send": "topic publish NAME --file FILE",
		"push": "module push FILE.wasm", "build": "test, which rebuilds changed modules", "serve": "server --data-dir DIR", "call": "function call ADDRESS --json VALUE", "query": "sql",
	},
}

// meant returns the command to suggest for an unknown one, or an empty string. It also accepts the reverse word order:
// get pipelines, describe pipeline NAME.
func meant(cmd *cobra.Command, args []string) string {
	word := strings.ToLower(args[0])
	if !cmd.HasParent() && len(args) > 1 {
		thing := strings.ToLower(args[1])
		for _, c := range cmd.Commands() {
			if !c.HasSubCommands() || c.Name() != strings.TrimSuffix(thing, "s") {
				continue
			}
			if word == "get" && (thing != c.Name() || len(args) == 2) {
				word = "list"
			}
			if here := subcommand(c, word); here != "" {
				return here
			}
			return meant(c, []string{word})
		}
	}
	if to := others[cmd.Name()][word]; to != "" {
		return cmd.CommandPath() + " " + to
	}
	if to := others[""][word]; to != "" && cmd.HasParent() {
		return subcommand(cmd, to)
	}
	return ""
}

func subcommand(of *cobra.Command, name string) string {
	for _, c := range of.Commands() {
		if c.Name() == name || slices.Contains(c.Aliases, name) {
			return of.CommandPath() + " " + c.Use
		}
	}
	return ""
}

// plainFile returns the hint for -f before a file that the command takes as an argument.
func plainFile(cmd *cobra.Command, err error) string {
	switch {
	case !strings.Contains(err.Error(), "'f' in -f") && !strings.Contains(err.Error(), "unknown flag: --file"):
	case strings.HasSuffix(cmd.Use, " FILE"):
		return "pass the file as an argument: " + cmd.CommandPath() + " FILE"
	case cmd.Use == "apply [DIR]" || cmd.Use == "diff [DIR]":
		return "pass the directory of a project as an argument, or for one file, use: weir pipeline " + cmd.Name() + " FILE"
	}
	return ""
}

// fixedTopicSettings are the flags of topic create that topic set lacks.
var fixedTopicSettings = []string{"partitions", "streams", "layout", "replicas"}

// fixedTopicSetting is the hint for an attempt to change a setting that is fixed when a topic is created.
func fixedTopicSetting(cmd *cobra.Command, err error) string {
	unknown, ok := errors.AsType[*pflag.NotExistError](err)
	if !ok || cmd.CommandPath() != "weir topic set" || !slices.Contains(fixedTopicSettings, unknown.GetSpecifiedName()) {
		return ""
	}
	return "--" + unknown.GetSpecifiedName() + " is fixed when a topic is created; create another topic with weir topic create, and copy the records with an INSERT INTO pipeline"
}
