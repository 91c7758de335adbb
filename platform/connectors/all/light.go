//go:build light

package all

import (
	"context"
	"errors"

	"github.com/weirstream/weir/platform/connectors/shared/endpoint"
	"github.com/weirstream/weir/platform/record/connector"
)

// leftOut contains the names of the connectors of package heavy.
var leftOut = map[string]bool{kafkaName: true, "upsert-kafka": true, "postgres": true, "postgres-cdc": true, "postgres-mirror": true, "mysql-mirror": true, "kafka-mirror": true, "iceberg-mirror": true, "jdbc": true, "mysql": true, "mariadb": true, "mysql-cdc": true, "mariadb-cdc": true, icebergName: true, "kinesis": true, "redis": true}

func awsSigner(context.Context, connector.Env, endpoint.AWS) (endpoint.Signer, error) {
	return nil, errors.New("AWS signing is not available in a build with -tags light")
}
