package mysql

import (
	"log/slog"
	"net"
	"os"
	"testing"
	"time"

	"github.com/weirstream/weir/platform/connectors/mysql/mysqltest"
	"github.com/weirstream/weir/platform/connectors/shared/database"
	"github.com/weirstream/weir/platform/connectors/shared/database/databasetest"
	"github.com/weirstream/weir/platform/record/connector"
)

func TestMain(m *testing.M) {
	gtidPatience = 10 * time.Millisecond
	code := m.Run()
	mysqltest.Stop()
	os.Exit(code)
}

func server(t testing.TB) Server {
	t.Helper()
	return Server{database.Server{Host: "127.0.0.1", Port: mysqltest.Shared(t).Port, Database: mysqltest.Database, User: mysqltest.Admin, Password: mysqltest.Password,
		Dial: new(net.Dialer).DialContext, Log: slog.New(slog.DiscardHandler)}}
}

func sinkOf(t testing.TB, cfg SinkConfig) *database.Sink {
	t.Helper()
	if cfg.Server.Dial == nil {
		cfg.Server = server(t)
	}
	if cfg.Guarantee == "" {
		cfg.Guarantee = connector.ExactlyOnce
	}
	if cfg.Marks == "" {
		cfg.Marks = "weir_checkpoints"
	}
	if cfg.Schema == nil {
		cfg.Schema = databasetest.Schema
	}
	s, err := NewSink(cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.Close() })
	return s
}
