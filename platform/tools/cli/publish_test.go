package cli

import (
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"connectrpc.com/connect"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/key"
	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/testseed"
	"github.com/weirstream/weir/platform/record/format/textfile"
)

// manyLines has a sequence per key, so that order shows.
func manyLines(n, keys int) string {
	var b strings.Builder
	for i := range n {
		fmt.Fprintf(&b, "{\"id\":\"k%d\",\"seq\":%d,\"pad\":%q}\n", i%keys, i/keys, strings.Repeat("x", i%50))
	}
	return b.String()
}

func TestPublishedRecordsAreAllThereInOrderPerKey(t *testing.T) {
	for _, layout := range []string{"frames", "records"} {
		t.Run(layout, func(t *testing.T) {
			f, url := newFake(t)
			run(t, url, "", Local{}, "topic", "create", "t", "--layout", layout)
			var z bytes.Buffer
			w := gzip.NewWriter(&z)
			if _, err := io.WriteString(w, manyLines(20000, 100)); err != nil {
				t.Fatal(err)
			}
			if err := w.Close(); err != nil {
				t.Fatal(err)
			}
			path := filepath.Join(t.TempDir(), "f.jsonl.gz")
			if err := os.WriteFile(path, z.Bytes(), 0o644); err != nil {
				t.Fatal(err)
			}
			_, errs, exit := run(t, url, "", Local{}, "topic", "publish", "t", "--file", path, "--key", "id")
			if exit != 0 {
				t.Fatal(errs)
			}
			records := f.topics["t"].records
			if len(records) != 20000 {
				t.Fatalf("%d records, want 20000", len(records))
			}
			next := map[string]int{}
			for _, r := range records {
				k := string(r.Key)
				if want := fmt.Sprintf(`{"id":%q,"seq":%d,`, k, next[k]); !strings.HasPrefix(string(r.Value), want) {
					t.Fatalf("got %s, want %s", r.Value, want)
				}
				next[k]++
				if layout == "frames" && int(r.GetPartition()) != key.Partition(r.Key, 8) {
					t.Fatalf("key %s is in partition %d", k, r.GetPartition())
				}
			}
		})
	}
}

func TestALostAnswerSaysWhatIsStoredAndHowToGoOn(t *testing.T) {
	f, url := newFake(t)
	run(t, url, "", Local{}, "topic", "create", "t", "--layout", "records")
	f.failAt = 3
	input := manyLines(5000, 10)
	_, errs, exit := run(t, url, input, Local{}, "topic", "publish", "t", "--file", "-", "--key", "id")
	want := `error: cannot publish to topic "t": the log is gone: 2,000 records are stored, up to line 2000; lines 2001 to 3000 may be partially stored
hint:  continue with --skip 2000 to avoid losing records, or with --skip 3000 to avoid duplicates
`
	if exit != ExitUnreachable || errs != want {
		t.Errorf("exit %d, got %s", exit, errs)
	}
	_, errs, exit = run(t, url, input, Local{}, "topic", "publish", "t", "--file", "-", "--key", "id", "--skip", "2000", "-q")
	if exit != 0 || errs != "" || len(f.topics["t"].records) != 5000 {
		t.Errorf("going on: exit %d, %s, %d records", exit, errs, len(f.topics["t"].records))
	}
}

// pumpAll runs a publishing without a server and tells what was sent when.
type sent struct {
	at    time.Duration
	count uint64
}

func pumpAll(t *testing.T, p *publishing, in io.Reader, b batcher) []sent {
	t.Helper()
	var all []sent
	start := time.Now()
	stop := make(chan struct{})
	r, err := newRecordReader(newPausing(in, stop), recordsOf{format: "json"})
	if err != nil {
		t.Fatal(err)
	}
	err = p.pump(t.Context(), r, b, func(_ context.Context, q *publication) error {
		all = append(all, sent{time.Since(start), q.count})
		return nil
	})
	close(stop)
	if err != nil {
		t.Fatal(err)
	}
	return all
}

func TestTheRateIsKept(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		all := pumpAll(t, &publishing{rate: 100}, strings.NewReader(manyLines(500, 10)), newFrameBatcher(8, frame.CodecNone))
		if took := time.Since(start); took < 4900*time.Millisecond || took > 5100*time.Millisecond {
			t.Errorf("500 records at 100/s took %s", took)
		}
		if len(all) < 100 {
			t.Errorf("sent in %d requests: records waited for each other", len(all))
		}
	})
}

func TestARecordFromAQuietPipeIsNotHeldBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, w := io.Pipe()
		go func() {
			for range 3 {
				if _, err := io.WriteString(w, "{\"a\":1}\n"); err != nil {
					t.Error(err)
				}
				time.Sleep(time.Minute)
			}
			if err := w.Close(); err != nil {
				t.Error(err)
			}
		}()
		all := pumpAll(t, &publishing{}, r, newFrameBatcher(8, frame.CodecNone))
		want := []sent{{linger, 1}, {time.Minute + linger, 1}, {2*time.Minute + linger, 1}}
		if !slices.Equal(all, want) {
			t.Errorf("sent %v, want %v", all, want)
		}
	})
}

func TestRecordsWithoutKeyAreSpread(t *testing.T) {
	b := newFrameBatcher(4, frame.CodecNone)
	seen := map[uint32]bool{}
	for i := range 8000 {
		if b.add(textRecord{value: bytes.Repeat([]byte("x"), 100), line: uint64(i + 1)}, 0) || i == 7999 {
			q, err := b.cut()
			if err != nil {
				t.Fatal(err)
			}
			for _, f := range q.frames {
				seen[f.GetPartition()] = true
			}
		}
	}
	if len(seen) != 4 {
		t.Errorf("partitions %v", seen)
	}
}

func TestARecordWithoutAKeyKeepsItsPlaceInTheRequests(t *testing.T) {
	rng := rand.New(rand.NewPCG(testseed.Next(t), 0))
	for _, keyed := range []float64{0, 0.5, 0.999} {
		b, records := newFrameBatcher(4, frame.CodecNone), make([]textRecord, 20_000)
		var frames []*weirv1.Frame
		for i := range records {
			records[i] = textRecord{value: bytes.Repeat([]byte("x"), rng.IntN(200)), line: uint64(i + 1)}
			if rng.Float64() < keyed {
				records[i].key = []byte{byte(rng.IntN(20))}
			}
			if b.add(records[i], int64(i)) || i == len(records)-1 {
				q, err := b.cut()
				if err != nil {
					t.Fatal(err)
				}
				frames = append(frames, q.frames...)
			}
		}
		var sent, highest int64 // the time of a record is its index
		for _, f := range frames {
			stored, _, err := frame.DecodeStored(f.GetData(), nil)
			if err != nil {
				t.Fatal(err)
			}
			for _, i := range stored.Columns[2].Int64s() {
				if records[i].key == nil && (i != sent || i < highest) {
					t.Fatalf("with %v keyed, record %d is sent in place %d, after record %d", keyed, i, sent, highest)
				}
				sent, highest = sent+1, max(highest, i)
			}
		}
		if sent != int64(len(records)) {
			t.Errorf("with %v keyed, %d records are sent", keyed, sent)
		}
	}
}

func TestALineWithoutEndIsRefusedWithItsLimit(t *testing.T) {
	f, url := newFake(t)
	run(t, url, "", Local{}, "topic", "create", "t")
	_, errs, exit := run(t, url, strings.Repeat("x", textfile.MaxRecordBytes+1), Local{}, "topic", "publish", "t", "--file", "-", "--format", "raw")
	if exit != ExitRefused || !strings.Contains(errs, "line 1: the record exceeds the limit of 16 MiB") || len(f.topics["t"].records) != 0 {
		t.Errorf("exit %d: %s", exit, errs)
	}
}

func TestRecordsOfAFileAndTheirKeys(t *testing.T) {
	for _, c := range []struct {
		name, text, want string
		of               recordsOf
	}{
		{"raw lines", "a:1\n:2\nb:3:4\n", "a=1 =2 b=3:4 ", recordsOf{format: "raw", separator: ":"}},
		{"raw lines without keys", "a\n\nb\n", "-=a -= -=b ", recordsOf{format: "raw"}},
		{"rows", "v,k\n\"1\n2\",\"a,b\"\n\n3,c\n", "a,b=\"1\n2\",\"a,b\"(v,k) c=3,c(v,k) ", recordsOf{format: "csv", keyField: "k"}},
		{"rows with semicolons", "sep=;\nv;User ID\n1;a\n", "a=1;a(v;User ID) ", recordsOf{format: "csv", keyField: "user_id"}},
		{"rows in Windows 1252", "na\xefve\n\xeb\n", "ë=ë(naïve) ", recordsOf{format: "csv", keyField: "naïve", encoding: "cp1252"}},
		{"rows without a header", "1|a\n2|b\n", "-=1|a -=2|b ", recordsOf{format: "csv", header: "no", delimiter: "|"}},
		{"names that a message's header would change", "\t\"a\nb\"\tc \n1\t2\t3\n", "-=1\t2\t3(\"\"\ta b\t\"c \") ", recordsOf{format: "csv"}},
		{"lines of JSON", "{\"k\":12}\n\n{\"k\":\"\\u0061\"}\n", "12={\"k\":12} a={\"k\":\"\\u0061\"} ", recordsOf{format: "json", keyField: "k"}},
		{"a list of JSON that is set out", "[\n  {\n    \"k\": 1\n  },\n  {\"k\":2}\n]\n", "1={\"k\":1} 2={\"k\":2} ", recordsOf{format: "json", keyField: "k"}},
	} {
		stop := make(chan struct{})
		r, err := newRecordReader(newPausing(&slow{strings.NewReader(c.text)}, stop), c.of)
		if err != nil {
			t.Fatal(err)
		}
		var got strings.Builder
		for {
			rec, err := r.next()
			if errors.Is(err, io.EOF) {
				break
			}
			if err != nil {
				t.Fatal(err)
			}
			k := string(rec.key)
			if rec.key == nil {
				k = "-"
			}
			fmt.Fprintf(&got, "%s=%s", k, rec.value)
			if rec.header != "" {
				fmt.Fprintf(&got, "(%s)", rec.header)
			}
			got.WriteByte(' ')
		}
		close(stop)
		if got.String() != c.want {
			t.Errorf("%s: %q, want %q", c.name, got.String(), c.want)
		}
	}
}

// slow gives a few bytes at a time.
type slow struct{ r io.Reader }

func (s *slow) Read(b []byte) (int, error) { return s.r.Read(b[:min(len(b), 3)]) }

func TestRowsOfAFileGoWithTheNamesOfTheirFields(t *testing.T) {
	for _, layout := range []string{"frames", "records"} {
		f, url := newFake(t)
		run(t, url, "", Local{}, "topic", "create", "t", "--layout", layout)
		if _, errs, exit := run(t, url, "last,first\nLovelace,Ada\n", Local{}, "topic", "publish", "t", "--file", "-", "--format", "csv"); exit != 0 {
			t.Fatal(errs)
		}
		if r := f.topics["t"].records; len(r) != 1 || string(r[0].Value) != "Lovelace,Ada" || string(r[0].GetHeaders()["Csv-Header"]) != "last,first" {
			t.Errorf("%s: %v", layout, r)
		}
	}
}

func TestPublishReadsAPipeThatNobodyNamed(t *testing.T) {
	for text, want := range map[string]string{
		"{\"a\":1}\n{\"a\":2}\n": "published 2 records to t",
		"":                       "no --file was specified, and standard input is empty",
	} {
		f, url := newFake(t)
		run(t, url, "", Local{}, "topic", "create", "t")
		r, w, err := os.Pipe()
		if err != nil {
			t.Fatal(err)
		}
		if _, err := w.WriteString(text); err != nil {
			t.Fatal(err)
		}
		if err := w.Close(); err != nil {
			t.Fatal(err)
		}
		var errs bytes.Buffer
		exit := Main(t.Context(), []string{"topic", "publish", "t"}, Env{Stdin: r, Stdout: io.Discard, Stderr: &errs, Getenv: func(name string) string {
			return map[string]string{"WEIR_SERVER": url}[name]
		}})
		if !strings.Contains(errs.String(), want) || len(f.topics["t"].records) != strings.Count(text, "\n") || (exit == 0) != (text != "") {
			t.Errorf("exit %d: %s", exit, errs.String())
		}
		if err := r.Close(); err != nil {
			t.Error(err)
		}
	}
}

func TestARequestThatNeverLeftIsTriedAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tries := 0
		err := retry(t.Context(), func() error {
			if tries++; tries < 3 {
				return connect.NewError(connect.CodeUnavailable, dialError())
			}
			return nil
		})
		if err != nil || tries != 3 {
			t.Errorf("%d tries: %v", tries, err)
		}
		tries = 0
		err = retry(t.Context(), func() error { tries++; return connect.NewError(connect.CodeUnavailable, io.ErrUnexpectedEOF) })
		if err == nil || tries != 1 {
			t.Errorf("an answer that was lost: %d tries: %v", tries, err)
		}
	})
}

func dialError() error { return &net.OpError{Op: "dial", Err: errors.New("refused")} }
