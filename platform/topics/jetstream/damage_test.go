package jetstream

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"

	"github.com/weirstream/weir/platform/base/testseed"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/topics/embednats"
	"github.com/weirstream/weir/platform/topics/embednats/filestore/blockfile"
	"github.com/weirstream/weir/platform/topics/embednats/natstest"
)

const damageRecords = 200

// publishBlocks fills a topic with three blocks, which are small because of its size limit.
func publishBlocks(t *testing.T, nc *nats.Conn, partitions int) Topic {
	topic := create(t, nc, Topic{Name: "t", Partitions: partitions, Layout: Records, MaxBytes: 120_000})
	for i := range damageRecords {
		_, err := natsJS(t, nc).Publish(t.Context(), topic.PublicSubject(fmt.Sprint("k", i)), fmt.Appendf(nil, "<%03d>%s", i, strings.Repeat("x", 350)))
		if err != nil {
			t.Fatal(err)
		}
	}
	return topic
}

// damageReaders return the number of records that they have read.
var damageReaders = map[string]func(t *testing.T, nc *nats.Conn, topic Topic) (int, error){
	"read": func(t *testing.T, nc *nats.Conn, topic Topic) (n int, err error) {
		err = Read(within(t), nc, topic, ReadOptions{Bound: connector.UntilEnd}, func(Found) error { n++; return nil })
		return n, err
	},
	"tail": func(t *testing.T, nc *nats.Conn, topic Topic) (n int, err error) {
		err = Tail(within(t), nc, topic, TailOptions{From: topic.Earliest(), Bound: connector.UntilEnd}, func(Found, Offset) error { n++; return nil })
		return n, err
	},
	"scan": func(t *testing.T, nc *nats.Conn, topic Topic) (n int, err error) {
		err = ScanMessages(within(t), nc, topic, Range{UntilEnd: true}, func(Message) error { n++; return nil })
		return n, err
	},
	"source": func(t *testing.T, nc *nats.Conn, topic Topic) (n int, err error) {
		src := sourceOf(t, nc, SourceConfig{Topic: topic, Bound: connector.UntilEnd})
		splits, err := src.Splits(t.Context())
		for i := 0; err == nil && i < len(splits); i++ {
			var r connector.Reader
			if r, err = src.Open(t.Context(), splits[i], nil); err != nil {
				break
			}
			for err == nil {
				var f connector.Fetch
				if f, err = r.Next(within(t)); f.Batch != nil {
					n += f.Batch.Len()
					f.Batch.Release()
				}
			}
			if r.Close(); errors.Is(err, io.EOF) {
				err = nil
			}
		}
		return n, err
	},
}

// changeRecord changes a byte at an offset from a record's value. It keeps the modification time, as a failing disk does.
func changeRecord(t *testing.T, dir string, record, offset int) {
	blocks, _ := filepath.Glob(filepath.Join(dir, "jetstream/$G/streams/*/msgs/*.blk"))
	for _, path := range blocks {
		content, _ := os.ReadFile(path)
		if at := strings.Index(string(content), fmt.Sprintf("<%03d>", record)); at >= 0 {
			info, _ := os.Stat(path)
			content[max(at+offset, 0)] ^= 0x40
			if err := errors.Join(os.WriteFile(path, content, 0), os.Chtimes(path, info.ModTime(), info.ModTime().Add(-recentAge))); err != nil {
				t.Fatal(err)
			}
			return
		}
	}
	t.Fatalf("record %d was not found", record)
}

func runEmbedded(t *testing.T, dir string, use func(*nats.Conn)) {
	s, err := embednats.Start(context.Background(), embednats.Options{DataDir: dir})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	nc, err := s.Connect("test")
	if err != nil {
		t.Fatal(err)
	}
	defer nc.Close()
	use(nc)
}

// NATS's checksum does not cover the length of a record's subject, or of its headers if it has any.
func TestReadersStopAtAChangedLength(t *testing.T) {
	for name, read := range damageReaders {
		for _, key := range [][]byte{nil, []byte("key")} { // a key is a header
			t.Run(fmt.Sprintf("%s,key=%s", name, key), func(t *testing.T) {
				t.Parallel()
				rng, dir := rand.New(rand.NewPCG(testseed.Next(t), 0)), t.TempDir()
				var topic Topic
				runEmbedded(t, dir, func(nc *nats.Conn) {
					topic = create(t, nc, Topic{Name: "t", Partitions: 1, Layout: Records, MaxBytes: 120_000})
					publishAll(t, publisherOf(t, nc, topic), slices.Repeat([]Record{{Key: key, Value: bytes.Repeat([]byte("x"), 350)}}, damageRecords)...)
				})
				os.Remove(filepath.Join(dir, "shutdown-inventory"))
				path := filepath.Join(dir, "jetstream/$G/streams", topic.Stream, "msgs/1.blk")
				content, _ := os.ReadFile(path)
				r := blockfile.Record(content)
				for range rng.IntN(20) {
					r = r[r.Length():]
				}
				at := blockfile.PrefixBytes - 2
				if bytes.HasPrefix(r[r.SubjectEnd()+4:], []byte("NATS/1.0")) {
					at = r.SubjectEnd()
				}
				r[at] ^= byte(1 + rng.IntN(255))
				if err := errors.Join(os.WriteFile(path, content, 0), os.Chtimes(path, time.Time{}, time.Now().Add(-time.Hour))); err != nil {
					t.Fatal(err)
				}
				runEmbedded(t, dir, func(nc *nats.Conn) {
					if n, err := read(t, nc, topic); !errors.As(err, new(*DamageError)) {
						t.Fatalf("with the length %d at %d, read %d records: %v", r[at], at, n, err)
					}
				})
			})
		}
	}
}

// The form of a plain client's record does not show where its key ends.
func TestReadersStopAtAChangedLengthOfAPlainRecord(t *testing.T) {
	t.Parallel()
	dirs, topic := map[string]string{}, Topic{}
	for name := range damageReaders {
		dirs[name] = t.TempDir()
		runEmbedded(t, dirs[name], func(nc *nats.Conn) { topic = publishBlocks(t, nc, 1) })
		os.Remove(filepath.Join(dirs[name], "shutdown-inventory"))
		path := filepath.Join(dirs[name], "jetstream/$G/streams", topic.Stream, "msgs/1.blk")
		content, _ := os.ReadFile(path)
		content[blockfile.PrefixBytes-2]++
		if err := errors.Join(os.WriteFile(path, content, 0), os.Chtimes(path, time.Time{}, time.Now().Add(-time.Hour))); err != nil {
			t.Fatal(err)
		}
	}
	time.Sleep(recentAge) // newer records are in the server's memory
	for name, read := range damageReaders {
		runEmbedded(t, dirs[name], func(nc *nats.Conn) {
			if n, err := read(t, nc, topic); !errors.As(err, new(*DamageError)) {
				t.Errorf("%s returned %d records: %v", name, n, err)
			}
		})
	}
}

// The damage escapes the checks at startup, except in the last block.
func TestReadersStopAtDamage(t *testing.T) {
	for name, read := range damageReaders {
		for _, partitions := range []int{1, 4} {
			t.Run(fmt.Sprint(name, partitions), func(t *testing.T) {
				t.Parallel()
				rng, dir := rand.New(rand.NewPCG(testseed.Next(t), 0)), t.TempDir()
				run := func(use func(*nats.Conn)) { runEmbedded(t, dir, use) }
				var topic Topic
				run(func(nc *nats.Conn) { topic = publishBlocks(t, nc, partitions) })
				os.Remove(filepath.Join(dir, "shutdown-inventory"))
				changeRecord(t, dir, rng.IntN(damageRecords), []int{10, -2}[rng.IntN(2)])
				for range 2 {
					run(func(nc *nats.Conn) {
						if n, err := read(t, nc, topic); !errors.As(err, new(*DamageError)) || !errors.Is(err, connector.ErrPermanent) {
							t.Fatalf("read %d records: %v", n, err)
						}
					})
				}
				if repaired, err := embednats.Repair(dir, false); err != nil || len(repaired) != 1 || len(repaired[0].Missing) != 1 {
					t.Fatalf("repaired %v: %v", repaired, err)
				}
				run(func(nc *nats.Conn) {
					if n, err := read(t, nc, topic); n != damageRecords-1 || err != nil {
						t.Fatalf("read %d records after the repair: %v", n, err)
					}
				})
			})
		}
	}
}

func TestReadersStopAtDamageOnAnExternalServer(t *testing.T) {
	t.Parallel()
	options := &server.Options{}
	s := natstest.Server(t, options)
	topic := publishBlocks(t, natstest.Connect(t, s), 1)
	s.Shutdown()
	s.WaitForShutdown()
	changeRecord(t, options.StoreDir, 100, 10)
	s, err := server.NewServer(options)
	if err != nil {
		t.Fatal(err)
	}
	s.Start()
	defer s.Shutdown()
	for name, read := range damageReaders {
		if n, err := read(t, natstest.Connect(t, s), topic); !errors.As(err, new(*DamageError)) {
			t.Errorf("%s returned %d records: %v", name, n, err)
		}
	}
}
