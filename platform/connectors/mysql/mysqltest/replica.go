package mysqltest

import (
	"fmt"
	"testing"
)

// Replica starts a MariaDB replica that has its own binlog, and waits until it has caught up.
func (s *Server) Replica(t testing.TB) *Server {
	t.Helper()
	replica := New(t, "--server-id=2", "--log-slave-updates")
	replica.Exec(t, fmt.Sprintf("RESET MASTER; CHANGE MASTER TO master_host = '127.0.0.1', master_port = %d, master_user = '%s', master_password = '%s', "+
		"master_use_gtid = slave_pos; START SLAVE", s.Port, Admin, Password))
	if replica.Rows(t, "SELECT MASTER_GTID_WAIT('"+s.Rows(t, "SELECT @@gtid_binlog_pos")[0]+"', 300)")[0] != "0" {
		t.Fatalf("the replica has not caught up: %q", replica.Rows(t, "SHOW SLAVE STATUS"))
	}
	return replica
}
