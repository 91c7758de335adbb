package postgres

import (
	"strings"

	"github.com/weirstream/weir/platform/connectors/shared/database"
	"github.com/weirstream/weir/platform/record/connector"
)

var address = database.URL{Example: "postgres://db.example.com:5432/shop", Also: []string{"postgresql"}, Doc: "Flink's jdbc:postgresql://… form is also accepted."}

var tableField = connector.Field{Name: "table", Also: []string{"table-name"}, Type: connector.Text, Role: connector.RoleLocation, Public: true, Required: true,
	Doc: "The table name, optionally qualified with its schema: orders or sales.orders. Names are case-sensitive. If a name contains a dot, enclose the name in double quotes."}

// tableOf returns the table that the options of a source name.
func tableOf(v connector.Values) Name {
	table := v.Text("table")
	if v.Text("schema_name") != "" && !strings.Contains(table, ".") {
		table = v.Text("schema_name") + "." + table
	}
	return Name(table)
}

// serverOf reads the connection options. The errors are *connector.FieldError.
func serverOf(spec connector.Spec, v connector.Values) (Server, error) {
	s, err := address.Read(spec, v)
	return Server{s}, err
}
