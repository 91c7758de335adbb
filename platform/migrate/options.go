package migrate

import (
	"strings"

	connectors "github.com/weirstream/weir/platform/connectors/all"
)

// renamedOptions maps the former names of connector options to their names.
var renamedOptions = map[string]string{
	"after": "cursor_field", "any_text": "json_as_string", "cache_for": "cache_ttl", "dates": "date_order",
	"decimal": "decimal_separator", "discover_every": "discovery_interval", "empty_text": "empty_as_string",
	"every": "poll_interval", "hashes": "hash_prefix", "in_order": "ordered_names", "keep_for": "session_expiry",
	"key_registry_login": "key_registry_credentials", "machine_role": "instance_role", "marks": "checkpoint_table",
	"poll": "poll_interval", "registry_login": "registry_credentials", "retry_for": "retry_timeout", "settle": "min_file_age",
	"start_otherwise": "auto_offset_reset", "stored": "wait_for_ack", "success_after": "success_file_delay",
	"token_server": "token_url", "unacknowledged": "prefetch",
}

// optionName returns today's name of an option of a connector, which is empty if it is unknown.
func optionName(kind, option string) string {
	source, _ := connectors.SourceSpec(kind)
	sink, _ := connectors.SinkSpec(kind)
	switch name := renamedOptions[option]; {
	case name == "" || source.Has(option) || sink.Has(option): // a custom connector can use any name
		return option
	case option == "marks" && kind == "redis":
		return "checkpoint_prefix"
	default:
		return name
	}
}

// isServerZone reports whether an option is MySQL's second time zone, which only SQL has passed on, as time_zone.
func isServerZone(option string) bool {
	return strings.ReplaceAll(option, "-", "_") == "server_time_zone"
}

// upgradeOptions changes the options of a connector in a job graph.
func upgradeOptions(kind string, options map[string]any) {
	for option, value := range options {
		if name := optionName(kind, option); name != option {
			delete(options, option)
			options[name] = value
		} else if isServerZone(option) && kind == "mysql-cdc" {
			delete(options, option)
		}
	}
	if keepsPreferredTLS(kind, func(name string) string { value, _ := options[name].(string); return value }) {
		options[tlsOption] = preferredTLS
	}
}
