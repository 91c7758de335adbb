//go:build light

package all

import "github.com/weirstream/weir/platform/record/connector"

var (
	heavy   []connector.Connector
	leftOut = map[string]bool{kafkaName: true, "upsert-kafka": true, "postgres": true, "postgres-cdc": true, "jdbc": true, "mysql": true, "mariadb": true, "mysql-cdc": true, "mariadb-cdc": true, icebergName: true, "kinesis": true, "redis": true}
)
