package sqlfile

import (
	"slices"
	"strings"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/plan/sql/query"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/formatoptions"
	"github.com/weirstream/weir/platform/record/sqltype"
	"github.com/weirstream/weir/platform/record/sqltype/timezone"
)

// A connector converts between an instant and a TIMESTAMP in UTC, but a script with a local time zone treats a TIMESTAMP as a local
// time. WithCollations therefore marks the columns for which that makes a difference.

// instantComment is the native type of a declared TIMESTAMP column that stores instants.
const instantComment = "timestamp with time zone"

func instantType(d connector.Description, column string) string {
	if at := d.Columns.Index(column); at >= 0 && d.Columns.Fields[at].Type.Kind == schema.Timestamp {
		return instantComment
	}
	return ""
}

// localTimeComment is the native type of a declared TIMESTAMP_LTZ column that stores times without a zone.
const localTimeComment = "timestamp without time zone"

func localTimeType(d connector.Description, column string) string {
	if at := d.Columns.Index(column); at >= 0 && d.Columns.Fields[at].Type.Kind == schema.DateTime {
		return localTimeComment
	}
	return ""
}

func hasLocalZone(statements []syntax.Statement) bool {
	zone := lastSetting(statements, zoneOption)
	return zone != "" && !timezone.IsUTC(zoneName(zone))
}

func createsTable(t *syntax.CreateTable) bool {
	return strings.EqualFold(optionsOf(t)["create_table"], "true")
}

// appliesLocalZone reports whether a TIMESTAMP is a local time that differs from UTC. The time zone of a PostgreSQL client does
// not apply to it.
func (r *reader) appliesLocalZone() bool {
	return !timezone.IsUTC(r.zone()) && r.source.Parsed == nil
}

// checkLocalTimestamps rejects the columns of a table whose times would be shifted by the offset of the script's time zone.
func (r *reader) checkLocalTimestamps(t *table, used []query.Field) {
	if t.definition == nil || t.connector == nil || t.connector.InstantType == "" || t.with[timeZoneOption] != "" || t.namesUTC || !r.appliesLocalZone() {
		return
	}
	for _, c := range t.definition.Columns {
		if !slices.ContainsFunc(used, func(f query.Field) bool { return f.Name == c.Name.Text && f.Type.Kind == sqltype.Timestamp }) {
			continue
		}
		effect := " would be converted in UTC, not in " + r.zone()
		switch column := "column " + c.Name.Text + " of table " + t.Name; nativeTypeOf(c) {
		case instantComment:
			r.rejectInexact(c.Name, column+" has the type "+t.connector.InstantType+" in its database, so its times"+effect, "declare the column as TIMESTAMP_LTZ")
		case unknownType:
			r.rejectInexact(c.Name, "the type of "+column+" could not be read from the database; if it is "+t.connector.InstantType+", its times"+effect,
				"make sure that the Weir server can read the table, and that you have the deploy role")
		}
	}
}

// checkInstants rejects the TIMESTAMP_LTZ columns of a database table whose local times would be read in UTC. The sources of other
// connectors do so themselves, with formatoptions.RequireInstantsField.
func (r *reader) checkInstants(t *table, used []query.Field) {
	if t.definition == nil || t.connector == nil || t.connector.InstantType == "" || t.storesUTC || t.namesUTC || !r.appliesLocalZone() {
		return
	}
	for _, c := range t.definition.Columns {
		if nativeTypeOf(c) == localTimeComment && slices.ContainsFunc(used, func(f query.Field) bool { return f.Name == c.Name.Text }) {
			r.rejectInexact(c.Name, "column "+c.Name.Text+" of table "+t.Name+" has no time zone in its database, so its times would be read in UTC, not in "+r.zone(),
				"declare the column as TIMESTAMP, or set '"+formatoptions.RequireInstantsField.Name+"' = 'false' if its times are in UTC")
		}
	}
}
