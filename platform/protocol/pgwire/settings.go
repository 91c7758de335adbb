package pgwire

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/weirstream/weir/platform/base/duration"
)

// settings holds the values of SET and SHOW, by lowercase name.
type settings map[string]string

// reported lists the settings that are reported to the client, in their canonical spelling.
var reported = []string{
	"server_version", "server_encoding", "client_encoding", "application_name", "DateStyle", "IntervalStyle", "TimeZone", "integer_datetimes",
	"standard_conforming_strings", "default_transaction_read_only", "in_hot_standby", "is_superuser", "session_authorization",
}

// spoken is the PostgreSQL version whose clients' queries are supported.
const spoken = "15.0"

func defaults(version string) settings {
	return settings{
		"server_version": spoken + " (Weir " + version + ")", "server_version_num": "150000", "server_encoding": "UTF8", "client_encoding": "UTF8", "application_name": "",
		"datestyle": "ISO, MDY", "intervalstyle": "postgres", "timezone": "UTC", "integer_datetimes": "on", "standard_conforming_strings": "on", "default_transaction_read_only": "on",
		"transaction_read_only": "on", "in_hot_standby": "off", "is_superuser": "off", "session_authorization": "", "search_path": "public", readAfter: "", "client_min_messages": "notice", "statement_timeout": "0",
		transactionIsolation: readCommitted, defaultIsolation: readCommitted, "max_identifier_length": "63", "extra_float_digits": "1", "lc_collate": "C", "lc_ctype": "C.UTF-8", "jit": "off", "default_table_access_method": "heap", "max_index_keys": "32", "bytea_output": "hex",
	}
}

func (s settings) get(name string) string { return s[strings.ToLower(name)] }

// set changes a setting. Some settings reject invalid values.
func (s settings) set(name, value string) error {
	name = strings.ToLower(name)
	wrong := func(hint string) error {
		return &refusal{code: badValue, text: name + " cannot be set to " + strconv.Quote(value), hint: hint}
	}
	switch name {
	case "timezone":
		if strings.EqualFold(value, "default") || strings.EqualFold(value, "local") {
			value = "UTC"
		}
		if _, err := time.LoadLocation(value); err != nil || value == "" {
			return wrong("use a time zone name such as Europe/Oslo or UTC")
		}
	case "client_encoding":
		if plain := strings.ReplaceAll(strings.ToUpper(value), "-", ""); plain != "UTF8" && plain != "UNICODE" && plain != "SQL_ASCII" {
			return wrong("only UTF8 is supported")
		}
		value = "UTF8"
	case "extra_float_digits":
		if n, err := strconv.Atoi(value); err == nil && n < 1 {
			return wrong("floats are always returned with full precision; use a value from 1 to 3")
		}
	case transactionIsolation, defaultIsolation:
		if value = strings.ToLower(value); value == "default" {
			value = readCommitted
		}
		if _, ok := usesSnapshot[value]; !ok {
			return wrong("use read committed, repeatable read or serializable")
		}
	case readAfter:
		if strings.EqualFold(value, "default") {
			value = ""
		}
	case "datestyle":
		if !strings.HasPrefix(strings.ToUpper(value), "ISO") {
			return wrong("only the ISO style is supported")
		}
	case "server_version", "server_version_num", "default_transaction_read_only", "transaction_read_only", "standard_conforming_strings", "bytea_output", "server_encoding", "integer_datetimes":
		if !strings.EqualFold(value, s[name]) {
			return wrong("the only supported value is " + s[name])
		}
	}
	s[name] = value
	return nil
}

func (s settings) zone() *time.Location {
	zone, err := time.LoadLocation(s["timezone"])
	if err != nil {
		return time.UTC
	}
	return zone
}

// timeout returns the statement timeout, or 0 for none. The default unit is milliseconds.
func (s settings) timeout() time.Duration {
	d, valid := duration.ParseSQL(s["statement_timeout"])
	if !valid {
		return 0
	}
	return d
}

// quiet reports whether the client has disabled notices.
func (s settings) quiet() bool {
	switch strings.ToLower(s["client_min_messages"]) {
	case "warning", "error":
		return true
	}
	return false
}

// zoneWithOffset returns the name of the zone with a fixed offset of whole hours, such as +02:00. It returns other strings unchanged.
func zoneWithOffset(offset string) string {
	hours, err := strconv.Atoi(strings.TrimSuffix(offset, ":00"))
	switch {
	case err != nil || !strings.HasSuffix(offset, ":00"):
		return offset
	case hours == 0:
		return "UTC"
	}
	return fmt.Sprintf("Etc/GMT%+d", -hours) // these names have the opposite sign
}
