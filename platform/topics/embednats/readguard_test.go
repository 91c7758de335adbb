package embednats

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/weirstream/weir/platform/base/testseed"
	"github.com/weirstream/weir/platform/topics/embednats/filestore/blockfile"
	"github.com/weirstream/weir/platform/topics/embednats/filestore/storecheck"
)

const plainMessages = 250

// plainMessage returns a message of the stream S. Every other one has a header.
func plainMessage(sequence uint64) *nats.Msg {
	m := &nats.Msg{Subject: fmt.Sprintf("s.%d.key%03d", sequence%3, sequence), Data: fmt.Appendf(nil, "<%03d>%s", sequence, strings.Repeat("x", 400))}
	if sequence%2 == 0 {
		m.Header = nats.Header{"Name": {"value"}}
	}
	return m
}

// publishPlain creates the stream S, which has four blocks because of its size limit.
func publishPlain(ctx context.Context, js jetstream.JetStream, replicas int) error {
	_, err := js.CreateStream(ctx, jetstream.StreamConfig{Name: "S", Subjects: []string{"s.>"}, MaxBytes: 127_000, AllowDirect: true, Replicas: replicas})
	for i := uint64(1); err == nil && i <= plainMessages; i++ {
		_, err = js.PublishMsg(ctx, plainMessage(i))
	}
	return err
}

// recordFaults change one byte of a record. NATS's checksum does not cover the lengths.
var recordFaults = map[string]func(blockfile.Record){
	"payload": func(r blockfile.Record) { r[len(r)-20] ^= 1 },
	"length": func(r blockfile.Record) {
		if bytes.HasPrefix(r[r.SubjectEnd()+4:], []byte("NATS/1.0")) {
			r[r.SubjectEnd()] += 2
		} else {
			r[blockfile.PrefixBytes-2]--
		}
	},
}

// damageMessage changes a message of a stopped server as a failing disk does, and so that the checks at startup miss it. It
// returns a function that reverts the change.
func damageMessage(t *testing.T, dir string, sequence uint64, fault func(blockfile.Record)) (restore func() error) {
	blocks, _ := filepath.Glob(filepath.Join(string(storecheck.Stream(dir, "S")), "msgs", "*.blk"))
	for _, path := range blocks {
		original, _ := os.ReadFile(path)
		content := slices.Clone(original)
		for r := blockfile.Record(content); len(r) > 0; r = r[r.Length():] {
			if r.Sequence() != sequence {
				continue
			}
			fault(r[:r.Length()])
			if err := errors.Join(os.WriteFile(path, content, 0), os.Chtimes(path, time.Time{}, time.Now().Add(-time.Hour)), storecheck.Inventory{}.Write(dir)); err != nil {
				t.Fatal(err)
			}
			return func() error { return os.WriteFile(path, original, 0) }
		}
	}
	t.Fatalf("message %d was not found", sequence)
	return nil
}

// plainReader passes the messages of some sequences to got, until it fails or ctx ends.
type plainReader struct {
	step   uint64 // it reads the multiples of this number
	read   func(ctx context.Context, js jetstream.JetStream, got func(sequence uint64, subject string, data []byte)) error
	config jetstream.ConsumerConfig // if it uses a consumer
}

func consumerReader(step uint64, batchSize int, config jetstream.ConsumerConfig) plainReader {
	return plainReader{step: step, config: config, read: func(ctx context.Context, js jetstream.JetStream, got func(uint64, string, []byte)) error {
		consumer, err := js.CreateOrUpdateConsumer(ctx, "S", config)
		for last := uint64(0); err == nil && last+step <= plainMessages; {
			var batch jetstream.MessageBatch
			if batch, err = consumer.Fetch(batchSize, jetstream.FetchMaxWait(time.Second)); err != nil {
				break
			}
			for m := range batch.Messages() {
				meta, _ := m.Metadata()
				last = meta.Sequence.Stream
				got(last, m.Subject(), m.Data())
				m.Ack()
			}
			err = ctx.Err()
		}
		return err
	}}
}

func getReader(get func(context.Context, jetstream.Stream, uint64) (*jetstream.RawStreamMsg, error)) plainReader {
	return plainReader{step: 1, read: func(ctx context.Context, js jetstream.JetStream, got func(uint64, string, []byte)) error {
		stream, err := js.Stream(ctx, "S")
		for i := uint64(1); err == nil && i <= plainMessages; i++ {
			var m *jetstream.RawStreamMsg
			if m, err = get(ctx, stream, i); err == nil {
				got(i, m.Subject, m.Data)
			} else if errors.Is(err, jetstream.ErrMsgNotFound) {
				got(i, "not found", nil)
			}
		}
		return err
	}}
}

var plainReaders = map[string]plainReader{
	"durable":   consumerReader(1, 7, jetstream.ConsumerConfig{Durable: "d", AckWait: time.Second}),
	"greedy":    consumerReader(1, 1000, jetstream.ConsumerConfig{Durable: "d", AckWait: time.Second}), // its request outlasts a reset
	"filtered":  consumerReader(3, 7, jetstream.ConsumerConfig{Durable: "d", AckWait: time.Second, FilterSubject: "s.0.*"}),
	"ephemeral": consumerReader(1, 7, jetstream.ConsumerConfig{AckPolicy: jetstream.AckNonePolicy, InactiveThreshold: time.Minute}),
	"snapshot":  consumerReader(1, 7, jetstream.ConsumerConfig{AckPolicy: jetstream.AckNonePolicy, InactiveThreshold: time.Minute, DeliverPolicy: jetstream.DeliverLastPerSubjectPolicy, FilterSubject: "s.>"}),
	"sequence": getReader(func(ctx context.Context, s jetstream.Stream, i uint64) (*jetstream.RawStreamMsg, error) {
		return s.GetMsg(ctx, i)
	}),
	"key": getReader(func(ctx context.Context, s jetstream.Stream, i uint64) (*jetstream.RawStreamMsg, error) {
		return s.GetLastMsgForSubject(ctx, plainMessage(i).Subject)
	}),
}

// readPlain runs a reader until its connection ends. Each message must be right, and follow all earlier ones.
func readPlain(t *testing.T, s *Server, reader plainReader, received *uint64) error {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	js := plainClient(t, s, nats.NoReconnect(), nats.ClosedHandler(func(*nats.Conn) { cancel() }))
	defer js.Conn().Close()
	return reader.read(ctx, js, func(sequence uint64, subject string, data []byte) {
		if want := plainMessage(sequence); sequence > *received+reader.step || subject != want.Subject || !bytes.Equal(data, want.Data) {
			t.Errorf("received message %d after %d, with the subject %q and the value %.20q", sequence, *received, subject, data)
		}
		*received = max(*received, sequence)
	})
}

func TestAPlainClientStopsAtDamageAndContinuesWithoutALoss(t *testing.T) {
	for name, reader := range plainReaders {
		for kind, fault := range recordFaults {
			t.Run(name+","+kind, func(t *testing.T) {
				t.Parallel()
				r, rng := &guardRig{T: t, dir: t.TempDir()}, rand.New(rand.NewPCG(testseed.Next(t), 0))
				r.start()
				r.must(publishPlain(t.Context(), plainClient(t, r.server), 1))
				r.server.Close()
				damaged, received := 3*(1+rng.Uint64N(60)), uint64(0)
				restore := damageMessage(t, r.dir, damaged, fault)

				r.start()
				r.server.port.reads.recentAge = 0
				err := readPlain(t, r.server, reader, &received)
				defects, _, _ := r.server.Defects(t.Context(), false)
				if r.server.Close(); err == nil || received >= damaged || len(defects) != 1 || !strings.Contains(defects[0].Cause, "corrupt record") {
					t.Fatalf("read up to %d with damage in %d, and found %v: %v", received, damaged, defects, err)
				}

				r.must(restore())
				r.start()
				defer r.server.Close()
				r.must(readPlain(t, r.server, reader, &received))
			})
		}
	}
}

// No later delivery shows the gap, and a watcher would report the key as missing.
func TestDamageInTheLastMessageOfAReaderIsFound(t *testing.T) {
	const intact, damaged = 3, 150 // in different blocks
	for name, config := range map[string]jetstream.ConsumerConfig{
		"durable": {Durable: "d", FilterSubjects: []string{plainMessage(intact).Subject, plainMessage(damaged).Subject}},
		"last":    {Name: "d", DeliverPolicy: jetstream.DeliverLastPolicy, FilterSubject: plainMessage(damaged).Subject},
		"watcher": {DeliverPolicy: jetstream.DeliverLastPerSubjectPolicy, FilterSubject: plainMessage(damaged).Subject},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := &guardRig{T: t, dir: t.TempDir()}
			r.start()
			r.must(publishPlain(t.Context(), plainClient(t, r.server), 1))
			if config.Durable != "" {
				_, err := r.js.CreateConsumer(t.Context(), "S", config)
				r.must(err)
			}
			r.server.Close()
			damageMessage(t, r.dir, damaged, recordFaults["payload"])
			r.start()
			defer r.server.Close()
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			js := plainClient(t, r.server, nats.NoReconnect(), nats.ClosedHandler(func(*nats.Conn) { cancel() }))
			if consumer, err := js.CreateOrUpdateConsumer(ctx, "S", config); err == nil {
				consumer.Fetch(10)
			}
			if <-ctx.Done(); len(r.server.guard.known()) != 1 {
				t.Errorf("found no damage: %v", ctx.Err())
			}
		})
	}
}

func TestADamagedStreamIsNotMirrored(t *testing.T) {
	t.Parallel()
	r := &guardRig{T: t, dir: t.TempDir()}
	r.start()
	r.must(publishPlain(t.Context(), r.js, 1))
	r.server.Close()
	damageMessage(t, r.dir, 100, recordFaults["payload"])
	r.start()
	defer r.server.Close()
	js := plainClient(t, r.server, nats.NoReconnect())
	if _, err := js.CreateStream(t.Context(), jetstream.StreamConfig{Name: "M", Mirror: &jetstream.StreamSource{Name: "S"}}); err == nil || len(r.server.guard.known()) != 1 {
		t.Errorf("found no damage: %v", err)
	}
}

func TestDamageInAMessageThatAwaitsRedeliveryIsFound(t *testing.T) {
	t.Parallel()
	r := &guardRig{T: t, dir: t.TempDir()}
	r.start()
	r.must(publishPlain(t.Context(), r.js, 1))
	consumer, err := r.js.CreateConsumer(t.Context(), "S", jetstream.ConsumerConfig{Durable: "d", AckWait: time.Millisecond})
	r.must(err)
	_, err = consumer.Next()
	r.must(err)
	r.server.Close()
	restore := damageMessage(t, r.dir, 1, recordFaults["payload"])
	r.start() // the shutdown records the checksum of the damaged block
	r.server.Close()
	r.must(restore())
	r.requireNoDamage()

	damageMessage(t, r.dir, 1, recordFaults["payload"])
	r.start()
	defer r.server.Close()
	for end := time.Now().Add(time.Minute); len(r.server.guard.known()) == 0; {
		if time.Now().After(end) {
			t.Fatal("found no damage")
		}
		if consumer, err := r.js.Consumer(t.Context(), "S", "d"); err == nil {
			consumer.Next(jetstream.FetchMaxWait(time.Second))
		}
	}
}

func TestARepairRemovesOnlyTheRecordWithAChangedLength(t *testing.T) {
	t.Parallel()
	r, rng := &guardRig{T: t, dir: t.TempDir()}, rand.New(rand.NewPCG(testseed.Next(t), 0))
	r.start()
	r.must(publishPlain(t.Context(), plainClient(t, r.server), 1))
	// The sums precede the acknowledgement, so a crash cannot lose them.
	if sums := blockfile.LoadLengthSums(filepath.Join(string(storecheck.Stream(r.dir, "S")), "msgs", "4.blk")); sums.Count == 0 {
		t.Error("the newest block has no sums")
	}
	r.server.Close()
	damaged := 1 + rng.Uint64N(plainMessages)
	damageMessage(t, r.dir, damaged, recordFaults["length"])
	r.start()
	_, _, err := r.server.Defects(t.Context(), true)
	r.server.Close()
	r.must(err)
	if repaired, err := Repair(r.dir, false); err != nil || len(repaired) != 1 || fmt.Sprint(repaired[0].Missing) != fmt.Sprintf("[message %d]", damaged) {
		t.Fatalf("repaired %v with damage in %d: %v", repaired, damaged, err)
	}
	r.requireNoDamage()
}

// NATS erases and compacts records, which outdates their sums.
func TestTheSumsReportNoChangeByNATS(t *testing.T) {
	t.Parallel()
	r, rng := &guardRig{T: t, dir: t.TempDir()}, rand.New(rand.NewPCG(testseed.Next(t), 0))
	r.start()
	defer r.server.Close()
	r.must(publishPlain(t.Context(), r.js, 1))
	stream, err := r.js.Stream(t.Context(), "S")
	r.must(err)
	recorder := lengthRecorder{guard: r.server.guard}
	for range 60 {
		r.must(recorder.step(t.Context()))
		info, err := stream.Info(t.Context())
		r.must(err)
		switch sequence := info.State.FirstSeq + rng.Uint64N(info.State.LastSeq+2-info.State.FirstSeq); rng.IntN(5) {
		case 0:
			stream.SecureDeleteMsg(t.Context(), sequence)
		case 1:
			r.must(stream.Purge(t.Context(), jetstream.WithPurgeSubject("s.1.*")))
		case 2:
			r.must(stream.Purge(t.Context(), jetstream.WithPurgeKeep(150)))
		default:
			for range 20 {
				_, err := r.js.PublishMsg(t.Context(), plainMessage(rng.Uint64N(5000)))
				r.must(err)
			}
		}
		if defects, _, err := r.server.Defects(t.Context(), true); err != nil || defects != nil {
			t.Fatalf("found %v: %v", defects, err)
		}
	}
}

func TestAPlainClientOfThreeServersReadsEverythingDespiteADamagedReplica(t *testing.T) {
	testseed.SkipUnlessFull(t)
	for _, name := range []string{"greedy", "filtered", "ephemeral", "key"} {
		t.Run(name, func(t *testing.T) {
			r, reader := newClusterRig(t), plainReaders[name]
			js, _ := jetstream.New(connect(t, r.servers[0]))
			r.must(publishPlain(r.ctx, js, ClusterSize))
			r.stop()
			for i := range r.options {
				r.options[i].Listen = "127.0.0.1:0"
			}
			damageMessage(t, r.options[0].DataDir, 90, recordFaults["length"])
			r.start()
			for _, s := range r.servers {
				s.port.reads.recentAge = 0
			}
			if name == "greedy" || name == "filtered" {
				r.leadConsumerOn(r.options[0].Name, reader.config)
			}
			received := uint64(0)
			r.eventually(func(context.Context) error { return readPlain(t, r.servers[1], reader, &received) })
			r.eventually(func(ctx context.Context) error {
				if defects, _, err := r.servers[1].Defects(ctx, true); err != nil || defects != nil {
					return fmt.Errorf("found %v: %w", defects, err)
				}
				return nil
			})
		})
	}
}

// leadConsumerOn creates a durable consumer of the stream S that reads the files of a server.
func (r *clusterRig) leadConsumerOn(name string, config jetstream.ConsumerConfig) {
	js, _ := jetstream.New(connect(r.T, r.servers[1]))
	r.eventually(func(ctx context.Context) error {
		consumer, err := js.CreateOrUpdateConsumer(ctx, "S", config)
		if err != nil || consumer.CachedInfo().Cluster.Leader == name {
			return err
		}
		_, err = js.Conn().RequestWithContext(ctx, "$JS.API.CONSUMER.LEADER.STEPDOWN.S."+config.Durable, fmt.Appendf(nil, `{"placement":{"preferred":%q}}`, name))
		return errors.Join(errors.New("another server leads the consumer"), err)
	})
}
