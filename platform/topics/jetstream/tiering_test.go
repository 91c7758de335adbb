package jetstream

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/base/failpoint"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/formatoptions"
	"github.com/weirstream/weir/platform/record/format"
	"github.com/weirstream/weir/platform/topics/embednats"
	"github.com/weirstream/weir/platform/topics/embednats/natstest"
	"github.com/weirstream/weir/platform/topics/topicarchive"
)

func keyedRecords(from, to int) (records []Record) {
	for i := from; i < to; i++ {
		records = append(records, Record{Key: fmt.Append(nil, "k", i), Value: fmt.Append(nil, i)})
	}
	return records
}

func TestTieredReadersReportEveryLoss(t *testing.T) {
	for name, lose := range map[string]func(*tierRig){
		"purge": func(r *tierRig) { r.purge() },
		"deleted message": func(r *tierRig) {
			last, err := LastSequence(r.Context(), r.nc, r.topic, 0)
			r.must(errors.Join(err, request(r.Context(), r.nc, "STREAM.MSG.DELETE."+r.topic.Stream, messageQuery{Sequence: last}, &apiError{})))
		},
		"deleted stream": func(r *tierRig) {
			r.must(errors.Join(Delete(r.Context(), r.nc, r.topic), Create(r.Context(), r.nc, r.current())))
		},
		"retention": func(r *tierRig) {
			r.topic.MaxAge = time.Microsecond
			r.must(errors.Join(r.move(), r.maintain()))
		},
		"tombstones": func(r *tierRig) {
			for _, record := range keyedRecords(0, 10) {
				r.publish(Record{Key: record.Key})
			}
			r.tiering.TombstoneRetention = time.Nanosecond
			r.must(errors.Join(r.move(), r.maintain(), r.maintain()))
		},
	} {
		for variant := range 4 {
			t.Run(fmt.Sprint(name, variant), func(t *testing.T) {
				t.Parallel()
				r := newTierRig(t, serve(t), Topic{Partitions: 1 + variant%2, Layout: Records}, Tiering{})
				r.publish(keyedRecords(0, 10)...)
				r.must(r.move())
				running, stopped, skipping := &tierReader{tierRig: r}, &tierReader{tierRig: r}, &tierReader{tierRig: r, cfg: SourceConfig{OnDataLost: connector.SkipLoss}}
				r.must(errors.Join(running.step(), stopped.finish(), skipping.finish()))
				r.publish(keyedRecords(10, 200)...)
				lose(r)
				r.publish(keyedRecords(200, 200+variant/2*10)...)
				r.must(r.move())
				var err error
				for err == nil {
					err = running.step()
				}
				for _, err := range []error{err, stopped.finish()} {
					if !errors.As(err, new(*connector.DataLost)) {
						t.Errorf("expected a loss, got %v", err)
					}
				}
				r.publish(keyedRecords(300, 310)...)
				if r.must(skipping.finish()); skipping.skipped == 0 || skipping.rows[len(skipping.rows)-1].value[0] != '3' {
					t.Errorf("%d warnings, and the rows %v", skipping.skipped, skipping.rows)
				}
			})
		}
	}
}

func TestNothingIsTrimmedBeforeItIsSyncedAndCommitted(t *testing.T) {
	for name, prevent := range map[string]func(*tierRig){
		"sync":  func(r *tierRig) { r.archivers[0].Sync = func(context.Context) error { return errStaleRoot } },
		"delay": func(r *tierRig) { r.archivers[0].SyncDelay = time.Hour },
		"commit": func(r *tierRig) {
			r.archivers[0].Commit = func(context.Context, string, string) error { return errStaleRoot }
		},
		"cluster": func(r *tierRig) { r.topic.Owner = "other" },
	} {
		r := newTierRig(t, serve(t), Topic{Partitions: 1, Owner: "own"}, Tiering{LocalBytes: 16 << 10})
		prevent(r)
		var stored uint64
		for {
			answer, err := r.nc.RequestWithContext(within(t), "t.key", make([]byte, 1000))
			r.must(err)
			if _, err = readAck(answer); errors.Is(err, ErrLocalFull) || stored > 16 {
				break
			}
			stored, _ = stored+1, r.move()
		}
		if s, err := r.topic.streamInfo(t.Context(), r.nc); err != nil || s.messages != stored || stored != 15 || r.tiering.Roots[0] != "" {
			t.Errorf("%s: the stream has %d of %d messages: %v", name, s.messages, stored, err)
		}
	}
}

func TestCompactedTopicWithFixedKeysStaysBounded(t *testing.T) {
	r := newTierRig(t, serve(t), Topic{Partitions: 2}, Tiering{TombstoneRetention: time.Hour})
	var first int64
	for round := range 60 {
		r.publish(keyedRecords(0, 2000)...)
		if r.must(r.move()); round == 0 {
			first = r.storedBytes()
		}
		if r.must(r.maintain()); r.storedBytes() > 10*first {
			t.Fatalf("round %d: %d bytes are stored, and one version has %d", round, r.storedBytes(), first)
		}
	}
}

func TestReaderAndSinkFollowATopicThatBecomesTiered(t *testing.T) {
	t.Parallel()
	r := newTierRig(t, serve(t), Topic{Partitions: 2, Layout: Records, MaxBytes: 1 << 20}, Tiering{Converted: true})
	reader, sink := &tierReader{tierRig: r}, r.sink()
	w := writerOf(t, sink, 0)
	r.must(reader.step())
	for checkpoint := range 2 {
		writeRows(t, w, makeRows(200*checkpoint, 200, 9))
		publish(t, sink, prepare(t, w, uint64(checkpoint+1)))
		for r.must(SetLimits(t.Context(), r.nc, r.current())); r.tiering.Roots[0] == ""; time.Sleep(100 * time.Millisecond) {
			r.must(r.move())
		}
	}
	r.checkNumbers(400)
	fresh := &tierReader{tierRig: r}
	for r.must(fresh.finish()); len(reader.rows) < len(fresh.rows); {
		r.must(reader.step())
	}
}

func TestOlderCatalogAdoptsTheAnnouncedArchive(t *testing.T) {
	r := newTierRig(t, serve(t), Topic{Partitions: 2}, Tiering{})
	for round := range 3 {
		r.publish(keyedRecords(10*round, 10*round+10)...)
		r.must(errors.Join(r.move(), r.maintain(), r.maintain()))
		if r.tiering.Roots = []string{""}; round == 1 {
			r.must(natsJS(t, r.nc).DeleteStream(t.Context(), announcementStream))
		}
		r.restartArchivers()
	}
	r.checkNumbers(30)
}

func TestRolledBackStreamIsNotTrimmed(t *testing.T) {
	r := newTierRig(t, serve(t), Topic{Partitions: 1, Layout: Records}, Tiering{})
	r.publish(keyedRecords(0, 10)...)
	r.must(errors.Join(r.move(), Delete(t.Context(), r.nc, r.topic), Create(t.Context(), r.nc, r.topic)))
	r.publish(keyedRecords(10, 15)...)
	if err := r.move(); !errors.Is(err, ErrDiverged) {
		t.Fatal(err)
	}
	if err := (&tierReader{tierRig: r}).finish(); !errors.Is(err, ErrDiverged) {
		t.Fatalf("a reader ignores the history: %v", err)
	}
	r.purge()
	r.must(errors.Join(r.move(), r.move()))
	r.publish(keyedRecords(10, 15)...)
	reader := &tierReader{tierRig: r, cfg: SourceConfig{OnDataLost: connector.SkipLoss}}
	if r.must(reader.finish()); len(reader.rows) != 15 || reader.skipped == 0 {
		t.Errorf("%d warnings, and the rows %v", reader.skipped, reader.rows)
	}
}

func TestTrimmingDoesNotHideLostSinkOutput(t *testing.T) {
	r := newTierRig(t, serve(t), Topic{Partitions: 1}, Tiering{})
	sink := r.sink()
	w := writerOf(t, sink, 0)
	writeRows(t, w, makeRows(0, 3, 3))
	publish(t, sink, prepare(t, w, 1))
	writeRows(t, w, makeRows(3, 3, 3))
	missing := prepare(t, w, 2)
	r.publish(keyedRecords(0, 3)...)
	r.must(r.move())
	if err := r.sink().CheckMarks(t.Context(), missing.Marks); !errors.As(err, new(*connector.OutputLost)) {
		t.Fatal(err)
	}
}

func TestFormerLeaderCannotCommitItsCompaction(t *testing.T) {
	r := newTierRig(t, serve(t), Topic{Partitions: 1}, Tiering{TombstoneRetention: time.Hour})
	r.publish(keyedRecords(0, 10)...)
	r.must(r.move())
	defer failpoint.Arm(failpoint.ArchiveWritten, 1, func() error {
		r.restartArchivers()
		return errors.Join(r.maintain(), r.maintain())
	})()
	if err := r.maintain(); !errors.Is(err, errStaleRoot) {
		t.Fatal(err)
	}
	r.checkNumbers(10)
}

func TestMissingObjectFailsTheReader(t *testing.T) {
	r := newTierRig(t, serve(t), Topic{Partitions: 1}, Tiering{})
	r.publish(keyedRecords(0, 10)...)
	r.must(r.move())
	s, err := r.topic.logInfo(t.Context(), r.nc)
	r.must(errors.Join(err, r.blobs.Delete(t.Context(), s.archive.Dir+s.archive.Nodes[0].Object)))
	if err := (&tierReader{tierRig: r}).finish(); !errors.As(err, new(*topicarchive.ReadError)) {
		t.Fatal(err)
	}
}

func TestStreamWithDamagedMetadataKeepsItsMessages(t *testing.T) {
	dir := t.TempDir()
	start := func() (*embednats.Server, *nats.Conn) {
		s, err := embednats.Start(t.Context(), embednats.Options{DataDir: dir})
		if err != nil {
			t.Fatal(err)
		}
		nc, err := s.Connect(t.Name())
		if err != nil {
			t.Fatal(err)
		}
		return s, nc
	}
	s, nc := start()
	r := newTierRig(t, nc, Topic{Partitions: 1}, Tiering{})
	r.publish(keyedRecords(0, 10)...)
	r.must(r.move())
	r.publish(keyedRecords(10, 20)...)
	nc.Close()
	s.Close()
	r.must(filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
		if strings.HasSuffix(path, filepath.Join(r.topic.Stream, "meta.sum")) {
			return os.Truncate(path, 0)
		}
		return err
	}))
	s, r.nc = start()
	defer s.Close()
	defer r.nc.Close()
	SetArchiveStore(r.nc, r.blobs)
	if err := Verify(t.Context(), r.nc, r.topic); !errors.Is(err, ErrNoTopic) {
		t.Fatal(err)
	}
	r.must(Create(t.Context(), r.nc, r.current()))
	r.publish(keyedRecords(20, 30)...)
	r.checkNumbers(30)
}

func TestTableWithoutAKeyDoesNotIgnoreCompaction(t *testing.T) {
	for _, layout := range []Layout{Frames, Records} {
		r := newTierRig(t, serve(t), Topic{Partitions: 1, Layout: layout}, Tiering{TombstoneRetention: time.Hour})
		decoders, err := formatoptions.Decoders("raw", schema.Raw(), format.Options{})
		reader := &tierReader{tierRig: r, cfg: SourceConfig{NewDecoder: decoders}}
		r.must(errors.Join(err, reader.finish()))
		r.publish(append(keyedRecords(0, 5), keyedRecords(2, 4)...)...)
		r.must(errors.Join(r.move(), r.maintain()))
		if err := reader.finish(); !errors.As(err, new(*connector.DataLost)) {
			t.Errorf("a lagging reader: %v", err)
		}
		if err := sourceOf(t, r.nc, reader.cfg).CheckHistory(t.Context(), nil, nil); !errors.As(err, new(*connector.HistoryError)) {
			t.Errorf("a backfill: %v", err)
		}
		for _, retracts := range []bool{false, true} {
			late := &tierReader{tierRig: r, cfg: SourceConfig{NewDecoder: decoders, Retracts: retracts}}
			if err := late.finish(); errors.As(err, new(*connector.DataLost)) != retracts {
				t.Errorf("a new reader, of a changelog: %t: %v", retracts, err)
			}
		}
	}
}

func TestARetryIsADuplicateAfterItsRecordWasDueToMove(t *testing.T) {
	for name, c := range map[string]struct {
		tiering Tiering
		stays   bool // in the stream, where a restart of NATS finds its ID
	}{"age": {Tiering{LocalAge: time.Nanosecond}, true}, "size": {Tiering{LocalBytes: 16 << 10}, false}} {
		r := newTierRig(t, serve(t), Topic{Partitions: 1}, c.tiering)
		r.move()
		other := func() {
			_, err := r.nc.RequestWithContext(within(t), "t.key", make([]byte, 1000))
			r.must(err)
		}
		other()
		for attempt := range 30 {
			shard, err := r.archivers[0].Shard()
			r.must(err)
			if duplicate, err := PublishOnce(within(t), r.nc, shard, Record{Value: []byte("v")}, "id"); err != nil || duplicate != (attempt > 0) {
				t.Fatalf("%s: attempt %d returned %t and %v", name, attempt, duplicate, err)
			}
			other()
			r.must(r.move())
		}
		if s, err := r.topic.streamInfo(t.Context(), r.nc); err != nil || s.first < 2 || (s.first == 2) != c.stays {
			t.Errorf("%s: the stream starts at %d: %v", name, s.first, err)
		}
	}
}

func TestARetryIsADuplicateAfterItsRecordHasMovedAndNATSHasRestarted(t *testing.T) {
	t.Parallel()
	options := &server.Options{}
	s := natstest.Server(t, options)
	r := newTierRig(t, natstest.Connect(t, s), Topic{Partitions: 2}, Tiering{LocalBytes: 16 << 10})
	const records = 40
	for _, want := range []bool{false, true} {
		for i := range records {
			if duplicate, err := PublishOnce(within(t), r.nc, r.current(), Record{Value: make([]byte, 1000)}, fmt.Sprint(i)); err != nil || duplicate != want {
				t.Fatalf("record %d returned %t and %v", i, duplicate, err)
			}
			r.must(r.move())
		}
		r.must(s.ShutdownJetStream())
		r.must(s.EnableJetStream(&server.JetStreamConfig{StoreDir: options.StoreDir}))
	}
	if s, err := r.topic.streamInfo(t.Context(), r.nc); err != nil || s.first < records/2 || s.last != records {
		t.Errorf("the stream has the messages %d to %d: %v", s.first, s.last, err)
	}
}
