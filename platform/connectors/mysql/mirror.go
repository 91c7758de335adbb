package mysql

import (
	"github.com/weirstream/weir/platform/connectors/shared/mirrorsink"
	"github.com/weirstream/weir/platform/record/connector"
)

// Mirror registers the mysql-mirror source and sink.
var Mirror = connector.Connector{
	Name: "mysql-mirror",
	Doc:  "All tables of a MySQL or MariaDB database, as the source or destination of a mirror.",
	Example: `
CREATE CATALOG src WITH (
  'type' = 'mysql', 'url' = 'mysql://localhost:3306/shop', 'username' = 'weir', 'password' = '${secret:shop}'
);
CREATE CATALOG dst WITH (
  'type' = 'mysql', 'url' = 'mysql://reports:3306/reports', 'username' = 'weir', 'password' = '${secret:shop}'
);
CREATE DATABASE dst.shop AS DATABASE src.shop INCLUDING ALL TABLES;`,
	Source: mirrorSource,
	Sink:   mirrorsink.Kind("mysql-mirror", address, false, newMirrorSink),
}
