package hdfs

import (
	"bytes"
	"crypto/rand"
	"io"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/weirstream/weir/platform/store/blob/hdfs/hdfstest"
)

// writeRequest encodes a request for DataNodes with one-letter names, whose IP addresses are the uppercase letters.
func writeRequest(targets string) []byte {
	field := func(number protowire.Number, content []byte) []byte {
		return protowire.AppendBytes(protowire.AppendTag(nil, number, protowire.BytesType), content)
	}
	message := field(1, []byte("header"))
	for name := range strings.SplitSeq(targets, "") {
		id := slices.Concat(field(1, []byte(strings.ToUpper(name))), field(2, []byte(name)), []byte{4 << 3, 9})
		message = append(message, field(2, field(1, id))...)
	}
	return protowire.AppendBytes([]byte{0, 28, 80}, append(message, 4<<3, 6))
}

func TestUnreachableDataNodesLeaveThePipeline(t *testing.T) {
	for down, want := range map[string]string{"": "abc", "a": "bc", "b": "ac", "c": "ab", "ab": "c", "bc": "a", "abc": "abc"} {
		for hostnames, spell := range map[bool]func(string) string{true: strings.ToLower, false: strings.ToUpper} {
			head, request := bypassUnreachable(spell("a:9"), writeRequest("bc"), hostnames, func(address string) bool { return !strings.Contains(spell(down), address[:1]) })
			if head != spell(want[:1])+":9" || !bytes.Equal(request, writeRequest(want[1:])) {
				t.Errorf("without %q: got %s and %q, want the pipeline %s", down, head, request, want)
			}
		}
	}
}

func FuzzBypassUnreachable(f *testing.F) {
	f.Add(writeRequest("bc"))
	f.Add([]byte{0xde, 0xad, 0xbe, 0xef})
	f.Fuzz(func(t *testing.T, request []byte) {
		if head, got := bypassUnreachable("a:9", request, false, func(string) bool { return false }); head != "a:9" || !bytes.Equal(got, request) {
			t.Errorf("got %s and %q", head, got)
		}
	})
}

func TestWritesToHDFSSurviveAStoppedDataNode(t *testing.T) {
	url := hdfstest.StartDegraded(t)
	for _, hostnames := range []string{"false", "true"} {
		t.Setenv(hostnamesVariable, hostnames)
		for range 6 { // the stopped node is at a random position of each pipeline
			s, err := OpenStore(url + rand.Text())
			check(t, err)
			content := bytes.Repeat([]byte(rand.Text()), 100_000) // three blocks
			_, err = s.Put(t.Context(), "object", struct{ io.Reader }{bytes.NewReader(content)})
			check(t, err)
			r, err := s.Get(t.Context(), "object", 0, -1)
			check(t, err)
			got, err := io.ReadAll(r)
			if r.Close(); err != nil || !bytes.Equal(got, content) {
				t.Fatalf("read %d of %d bytes: %v", len(got), len(content), err)
			}
		}
	}
}
