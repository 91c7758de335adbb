package postgres

import (
	"github.com/weirstream/weir/platform/connectors/shared/mirrorsink"
	"github.com/weirstream/weir/platform/record/connector"
)

// Mirror registers the postgres-mirror source and sink.
var Mirror = connector.Connector{
	Name: "postgres-mirror",
	Doc:  "All tables of a PostgreSQL schema, as the source or destination of a mirror.",
	Example: `
CREATE CATALOG src WITH (
  'type' = 'postgres', 'url' = 'postgres://localhost:5432/shop', 'username' = 'weir', 'password' = '${secret:shop}'
);
CREATE CATALOG dst WITH (
  'type' = 'postgres', 'url' = 'postgres://reports:5432/reports', 'username' = 'weir', 'password' = '${secret:shop}'
);
CREATE DATABASE dst.shop AS DATABASE src.public INCLUDING ALL TABLES;`,
	Source: mirrorSource,
	Sink:   mirrorsink.Kind("postgres-mirror", address, true, newMirrorSink),
}
