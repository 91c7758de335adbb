package postgres

import (
	"log/slog"
	"net"
	"os"
	"testing"

	"github.com/weirstream/weir/platform/connectors/postgres/postgrestest"
	"github.com/weirstream/weir/platform/connectors/shared/database"
	"github.com/weirstream/weir/platform/connectors/shared/database/databasetest"
	"github.com/weirstream/weir/platform/record/connector"
)

func TestMain(m *testing.M) {
	code := m.Run()
	postgrestest.Stop()
	os.Exit(code)
}

func server(t testing.TB) Server {
	t.Helper()
	return Server{database.Server{Host: "127.0.0.1", Port: postgrestest.Shared(t).Port, Database: postgrestest.Database, User: postgrestest.Admin, Password: postgrestest.Password,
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
