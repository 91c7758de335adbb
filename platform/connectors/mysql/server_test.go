package mysql

import (
	"context"
	"io"
	"net"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/weirstream/weir/platform/connectors/shared/database"
)

func TestASilentServerIsProbablyNotMySQL(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ours, theirs := net.Pipe()
		go func() { _, _ = io.Copy(io.Discard, theirs) }()
		s := Server{database.Server{Host: "db", Port: 5432, Dial: func(context.Context, string, string) (net.Conn, error) { return ours, nil }}}
		if _, err := s.connect(t.Context()); err == nil || !strings.Contains(err.Error(), "db:5432 sent no MySQL or MariaDB handshake within 10s") {
			t.Error(err)
		}
	})
}
