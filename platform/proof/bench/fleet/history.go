package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"syscall"
	"time"

	"github.com/weirstream/weir/platform/base/backoff"
)

const (
	// historyKey is the key of the records that precede the load. Their results are ignored.
	historyKey         = "history"
	historyRecordBytes = 1000
	// Each topic receives historyBatch records per historyPause, so that filling takes seconds instead of hours.
	historyBatch = 32
	historyPause = 10 * time.Millisecond
	// settleDuration is the additional warm-up in which the server releases the memory for reading the history.
	settleDuration = time.Minute
)

// addHistory fills the topics, with sizes that are spread evenly up to the configured one. It then restarts Weir, which
// would otherwise treat the topics as fast ones for several minutes.
func (s *server) addHistory(ctx context.Context, c config) error {
	err := createAll(ctx, c.pipelines, func(ctx context.Context, i int) error {
		return s.fillTopics(ctx, i, c.historyKiB<<10*(i+1)/c.pipelines)
	})
	if _, isWeir := s.creator.(weirClient); err != nil || !isWeir {
		return err
	}
	s.conn.Close()
	if err := s.process.Process.Signal(syscall.SIGTERM); err != nil {
		return err
	}
	if err := s.process.Wait(); err != nil {
		return err
	}
	s.process = exec.CommandContext(ctx, s.process.Path, s.process.Args[1:]...)
	return s.start()
}

// settle continues the load, and then resets the server's peak memory.
func (l *load) settle(ctx context.Context) error {
	if _, _, err := l.run(ctx, settleDuration); err != nil {
		return err
	}
	return os.WriteFile(fmt.Sprintf("/proc/%d/clear_refs", l.server.process.Process.Pid), []byte("5"), 0)
}

// fillTopics stores about that many bytes in both topics of a pipeline.
func (s *server) fillTopics(ctx context.Context, pipeline, bytes int) error {
	body := fmt.Appendf(nil, `{"k":%q,"sent":0%*s}`, historyKey, historyRecordBytes-100, "")
	for _, topic := range []string{"in", "out"} {
		subject := fmt.Sprintf("%s%d.%s", topic, pipeline, historyKey)
		for range bytes / historyRecordBytes / historyBatch {
			for range historyBatch - 1 {
				if err := s.conn.Publish(subject, body); err != nil {
					return err
				}
			}
			if _, err := s.conn.Request(subject, body, drainTimeout); err != nil {
				return fmt.Errorf("publish to %s: %w", subject, err)
			}
			if !backoff.Sleep(ctx, historyPause) {
				return ctx.Err()
			}
		}
	}
	return nil
}
