package embednats

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/weirstream/weir/platform/topics/embednats/filestore/storecheck"
	"github.com/weirstream/weir/platform/topics/embednats/filestore/streamsync"
)

// NATS reports these events only in its log. Tests compare the texts with the server's.
const (
	// writeErrorLine means that a stream or a Raft group rejects all messages until it is opened again. The first letter varies.
	writeErrorLine = "ritical write error: "
	// unopenedLine has the name of a stream and the reason why it was skipped at startup.
	unopenedLine = "Error recreating stream %q: %v"
	// replicaFailedLine means that a server of a cluster has given up its replica of a stream until JetStream restarts.
	replicaFailedLine = "Stream create failed for"
	// corruptBlockLine has the path of a block that NATS is about to cut at a corrupt record.
	corruptBlockLine = "indexCacheBuf corrupt record state in %s"
	// lookupFailedLine ends with the names of a stream and a consumer, and the reason why a message cannot be delivered again.
	lookupFailedLine = "Received an error looking up message"
)

// logger passes the server's lines on to slog. A notice of NATS is what an
// operator of Weir calls detail, so it becomes debug.
type logger struct {
	log   *slog.Logger
	fatal chan string // holds the first fatal line
	// marked holds why the first stream was marked with a write error and is not yet recovered.
	marked chan string
	// writeFailed is set from then until JetStream has stopped.
	writeFailed atomic.Bool
	unopened    sync.Map // reasons by stream
	// unreadable has a stream in which a consumer has failed to read a message. NATS repeats the attempt and its line.
	unreadable chan string

	failOnce sync.Once
	failed   chan struct{} // closed when an fsync has failed
	failure  error         // read after failed is closed
}

func newLogger(log *slog.Logger) *logger {
	if log == nil {
		log = slog.New(slog.DiscardHandler)
	}
	return &logger{log: log, fatal: make(chan string, 1), marked: make(chan string, 1), unreadable: make(chan string, 1), failed: make(chan struct{})}
}

func (l *logger) Noticef(format string, v ...any) { l.log.Debug(fmt.Sprintf(format, v...)) }
func (l *logger) Debugf(format string, v ...any)  { l.log.Debug(fmt.Sprintf(format, v...)) }
func (l *logger) Tracef(string, ...any)           {}

// Warnf looks for failed syncs, skipped streams and corrupt blocks.
func (l *logger) Warnf(format string, v ...any) {
	l.log.Warn(fmt.Sprintf(format, v...))
	l.checkErrors(v...)
	switch {
	case strings.Contains(format, unopenedLine) && len(v) == 2:
		l.unopened.Store(fmt.Sprint(v[0]), fmt.Sprint(v[1]))
	case strings.Contains(format, replicaFailedLine) && len(v) > 0:
		if err, _ := v[len(v)-1].(error); server.IsNatsErr(err, server.JSStreamStoreFailedF) {
			l.mark(fmt.Sprintf(format, v...))
		}
	case strings.Contains(format, corruptBlockLine) && len(v) > 0:
		if err := storecheck.NoteCorrupt(fmt.Sprint(v[0])); err != nil {
			l.log.Error("cannot keep a copy of a corrupt block", "error", err)
		}
	}
}

func (l *logger) whyUnopened(stream string) any {
	reason, _ := l.unopened.LoadOrStore(stream, "see the server log")
	return reason
}

// Errorf looks for failed syncs, write errors and unreadable messages.
func (l *logger) Errorf(format string, v ...any) {
	line := fmt.Sprintf(format, v...)
	l.log.Error(line)
	if l.checkErrors(v...); strings.Contains(format, writeErrorLine) {
		l.mark(line)
	}
	if strings.Contains(format, lookupFailedLine) && len(v) >= 3 {
		select {
		case l.unreadable <- fmt.Sprint(v[len(v)-3]):
		default:
		}
	}
}

// checkErrors handles the errors after which Linux regards pages as written that the disk does not have. A write to a
// write-through file can be one of them.
func (l *logger) checkErrors(values ...any) {
	for _, value := range values {
		err, _ := value.(error)
		failed, ok := errors.AsType[*fs.PathError](err)
		synced := ok && failed.Op == "sync" && !errors.Is(err, os.ErrClosed) && !errors.Is(err, syscall.EINVAL)
		if !synced && (!ok || failed.Op != "write") {
			continue
		}
		if f, err := os.Open(failed.Path); err == nil {
			_ = errors.Join(streamsync.DropCache(f), f.Close()) // nothing else can be done
		}
		if synced {
			l.fail(fmt.Errorf("%w: %w", streamsync.ErrSyncFailed, err))
		}
	}
}

// fail records why the process must exit.
func (l *logger) fail(err error) {
	l.failOnce.Do(func() {
		l.failure = err
		close(l.failed)
	})
}

// err returns the argument of the first call of fail, or nil.
func (l *logger) err() error {
	select {
	case <-l.failed:
		return l.failure
	default:
		return nil
	}
}

func (l *logger) mark(why string) {
	l.writeFailed.Store(true)
	select {
	case l.marked <- why:
	default:
	}
}

// unsynced treats a file that could not be synced as the server does: its stream has taken a write error.
func (l *logger) unsynced(err error) {
	l.log.Error("messages may not have been synced to disk", "error", err)
	l.mark(err.Error())
}

// Fatalf does not end the process: a server that is embedded may stop, its host not.
func (l *logger) Fatalf(format string, v ...any) {
	line := fmt.Sprintf(format, v...)
	l.log.Error(line)
	select {
	case l.fatal <- line:
	default:
	}
}
