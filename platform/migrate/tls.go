package migrate

import (
	"net/url"
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/connectors/shared/database"
)

const tlsOption, preferredTLS = "sslmode", "prefer"

// tlsKinds are the names of the connectors and catalog types that have the option sslmode.
var tlsKinds = []string{"postgres", "postgresql", "jdbc", "postgres-cdc", "postgres-mirror", "mysql", "mariadb", "mysql-cdc", "mariadb-cdc", "mysql-mirror"}

// keepsPreferredTLS reports whether options that were stored while prefer was the default for every host must get
// the option sslmode with that value to connect as before. kind is a connector or the type of a catalog, and option
// returns the value of an option, or an empty string.
func keepsPreferredTLS(kind string, option func(name string) string) bool {
	text := strings.TrimPrefix(option("url"), "jdbc:")
	_, query, _ := strings.Cut(text, "?")
	if !slices.Contains(tlsKinds, kind) || option(tlsOption) != "" || strings.Contains("&"+query, "&sslmode=") {
		return false
	}
	if name := option("hostname"); name != "" {
		return !database.IsLoopback(name)
	}
	return slices.ContainsFunc(database.SplitHosts(text), func(one string) bool {
		at, err := url.Parse(one)
		return err != nil || !database.IsLoopback(at.Hostname())
	})
}
