package weirtest

import (
	"bufio"
	"bytes"
	"encoding/json"
	"os"
	"strconv"
	"testing"
	"unsafe"

	"github.com/weirstream/weir/sdk/go/internal/guest"
)

// recordedCall is the part of a line from `weir debug record` that a function can observe.
type recordedCall struct {
	Function, Config string
	Calls            []struct {
		Call, Answer []byte
		Died         string
		Reads        []struct {
			Result string
			Bytes  []byte
		}
	}
}

// Replay natively repeats the calls that `weir debug record` wrote to a file, so breakpoints work.
// Each call gets its recorded rows and state, and the test fails if its result differs. The clock
// and random numbers are not replayed.
func Replay(t testing.TB, file string, opts ...Option) {
	t.Helper()
	f, err := os.Open(file)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	var h *Harness
	lines := bufio.NewScanner(f)
	lines.Buffer(nil, 64<<20)
	for n := 1; lines.Scan(); n++ {
		var line recordedCall
		if err := json.Unmarshal(lines.Bytes(), &line); err != nil {
			t.Fatalf("%s:%d: %v", file, n, err)
		}
		if h == nil || h.fn.Name != line.Function {
			h = New(t, line.Function, append([]Option{func(h *Harness) {
				if line.Config != "" {
					h.config = line.Config
				}
			}}, opts...)...)
		}
		for _, c := range line.Calls {
			seen := &recording{t: t}
			for _, r := range c.Reads {
				result, err := strconv.ParseInt(r.Result, 10, 64)
				if r.Result != "" && err != nil {
					t.Fatalf("%s:%d: %v", file, n, err)
				}
				seen.reads = append(seen.reads, recordedRead{result, r.Bytes})
			}
			answer, died := h.again(seen, c.Call)
			switch {
			case died != nil && c.Died == "":
				t.Errorf("%s:%d: the call panicked, but it succeeded in the recording: %v", file, n, died)
			case died == nil && c.Died != "":
				t.Errorf("%s:%d: the call succeeded, but it crashed in the recording: %s", file, n, c.Died)
			case died == nil && !bytes.Equal(answer, c.Answer):
				t.Errorf("%s:%d: the result of the call differs from the recording", file, n)
			}
		}
	}
	if err := lines.Err(); err != nil {
		t.Fatal(err)
	}
}

// again repeats a call. After a panic, it replaces the instance, as a server does.
func (h *Harness) again(seen *recording, call []byte) (answer []byte, died any) {
	words := make([]uint64, (len(call)+7)/8) // calls must be aligned to 8 bytes
	frame := unsafe.Slice((*byte)(unsafe.Pointer(unsafe.SliceData(words))), 8*len(words))[:len(call)]
	copy(frame, call)
	defer func() {
		if died = recover(); died != nil {
			h.open()
		}
	}()
	guest.Enter(seen, func() { answer = bytes.Clone(h.instance.Call(h.handle, frame)) })
	return answer, nil
}

type recordedRead struct {
	result int64
	bytes  []byte
}

// recording replays the host's responses to the recorded function.
type recording struct {
	t     testing.TB
	reads []recordedRead
}

func (r *recording) next(buf []byte) int64 {
	if len(r.reads) == 0 || len(r.reads[0].bytes) > len(buf) {
		r.t.Error("the call reads different state than in the recording")
		return -1
	}
	read := r.reads[0]
	r.reads = r.reads[1:]
	copy(buf, read.bytes)
	return read.result
}

// Log implements guest.Host.
func (r *recording) Log(level uint32, line string) { r.t.Logf("%s: %s", levels[level], line) }

// Metric implements guest.Host.
func (r *recording) Metric(uint32, string, float64) {}

// StateGet implements guest.Host.
func (r *recording) StateGet(_, _ uint32, _, buf []byte) int { return int(r.next(buf)) }

// StateScan implements guest.Host.
func (r *recording) StateScan(_, _ uint32, _, buf []byte) (entries, size int) {
	result := max(r.next(buf), 0)
	return int(result >> 32), int(uint32(result))
}

// StatePut implements guest.Host.
func (r *recording) StatePut(uint32, uint32, []byte, []byte) {}

// StateDelete implements guest.Host.
func (r *recording) StateDelete(uint32, uint32, []byte) {}

// StateAppend implements guest.Host.
func (r *recording) StateAppend(uint32, uint32, []byte) {}

// StateClear implements guest.Host.
func (r *recording) StateClear(uint32, uint32) {}
