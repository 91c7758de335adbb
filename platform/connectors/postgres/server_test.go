package postgres

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"log/slog"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/weirstream/weir/platform/connectors/shared/database"
	"github.com/weirstream/weir/platform/connectors/shared/outage"
	"github.com/weirstream/weir/platform/record/connector"
)

// A database outage of 30 seconds does not fail the job, but a lasting outage does.
func TestAnUnavailableServerIsRetriedUntilATimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		begun := time.Now()
		away := func(span time.Duration) error {
			s := Server{database.Server{Host: "db", Port: 5432, Log: slog.New(slog.DiscardHandler), Dial: func(context.Context, string, string) (net.Conn, error) { return nil, errors.New("no route to host") }}}
			return s.persist(t.Context(), "try", func() error {
				if time.Since(begun) >= span {
					return nil
				}
				_, err := s.connect(t.Context(), nil)
				return err
			})
		}
		if err := away(30 * time.Second); err != nil || time.Since(begun) > 30*time.Second+outage.MaxBackoff {
			t.Errorf("after %s: %v", time.Since(begun), err)
		}
		begun = time.Now()
		if err := away(time.Hour); err == nil || err.Error() != "cannot connect to db:5432: no route to host" || time.Since(begun) > outage.Timeout {
			t.Errorf("after %s: %v", time.Since(begun), err)
		}
	})
}

func TestAWrongProtocolOrMissingTLSIsReportedImmediately(t *testing.T) {
	secure := server(t)
	secure.TLS = &tls.Config{InsecureSkipVerify: true} // as with sslmode=require
	if _, err := secure.connect(t.Context(), nil); !errors.Is(err, connector.ErrPermanent) || !strings.Contains(err.Error(), "does not support TLS; set sslmode to prefer") {
		t.Error(err)
	}
	other := server(t)
	other.Dial = func(context.Context, string, string) (net.Conn, error) {
		ours, theirs := net.Pipe()
		go func() { // as MariaDB does
			_, _ = theirs.Write([]byte("h\x00\x00\x00\x0a5.5.5-10.11"))
			_, _ = io.Copy(io.Discard, theirs)
		}()
		return ours, nil
	}
	if _, err := other.connect(t.Context(), nil); !errors.Is(err, connector.ErrPermanent) || !strings.Contains(err.Error(), "check the port") {
		t.Error(err)
	}
}
