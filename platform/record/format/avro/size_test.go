package avro

import (
	"bytes"
	stdbinary "encoding/binary"
	"errors"
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/klauspost/compress/zstd"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/base/memory"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/format"
)

func withLength(b []byte) []byte { return append(stdbinary.AppendVarint(nil, int64(len(b))), b...) }

// oneBlock returns a container file whose records have one field, named v.
func oneBlock(t *testing.T, fieldType, codec string, records ...[]byte) []byte {
	block, marker := slices.Concat(records...), make([]byte, syncBytes)
	if codec == "zstandard" {
		encoder, err := zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedFastest))
		if err != nil {
			t.Fatal(err)
		}
		block = encoder.EncodeAll(block, nil)
	}
	file := stdbinary.AppendVarint([]byte(Magic), 2)
	for _, text := range []string{"avro.codec", codec, "avro.schema", `{"type":"record","name":"r","fields":[{"name":"v","type":` + fieldType + `}]}`} {
		file = append(file, withLength([]byte(text))...)
	}
	return slices.Concat(file, []byte{0}, marker, stdbinary.AppendVarint(nil, int64(len(records))), withLength(block), marker)
}

// readWithBudget returns the number of rows in each batch, and the reasons for dead letters.
func readWithBudget(t *testing.T, file []byte, columns string, budget *memory.Account) (batches []int, rejected string, err error) {
	c, err := ReadContainer(bytes.NewReader(file))
	if err != nil {
		t.Fatal(err)
	}
	s := schema.MustParse(columns)
	r, err := c.Rows(s, format.Options{Memory: budget}, format.Place{})
	for out := batch.NewBuilder(s); err == nil; out.Reset() {
		if err = r.Read(out, 512, func(bad format.BadRow) { rejected += bad.Why.Error() }); out.Len() > 0 {
			batches = append(batches, out.Len())
		}
	}
	if errors.Is(err, io.EOF) {
		err = nil
	}
	return batches, rejected, err
}

func TestLargeBlocksAndRecordsAreReadWithinTheBudget(t *testing.T) {
	small, large := withLength(make([]byte, 3<<19)), withLength(make([]byte, 65<<20))
	for _, codec := range []string{"null", "zstandard"} {
		file := oneBlock(t, `"bytes"`, codec, small, small, small, large, small)
		if batches, rejected, err := readWithBudget(t, file, "v:binary", memory.NewRoot(512<<20)); err != nil || rejected != "" || !slices.Equal(batches, []int{2, 2, 1}) {
			t.Errorf("%s: read batches of %v rows, rejected %q, and ended with %v", codec, batches, rejected, err)
		}
		if batches, _, err := readWithBudget(t, file, "v:binary", memory.NewRoot(64<<20)); len(batches) > 0 || !errors.As(err, new(*memory.LimitError)) {
			t.Errorf("%s with a small budget: read batches of %v rows, and ended with %v", codec, batches, err)
		}
	}
}

func TestARecordIsMeasuredBeforeItIsDecoded(t *testing.T) {
	zeros := func(count int) []byte { // one block of an array, with its size in bytes
		return slices.Concat(stdbinary.AppendVarint(nil, -int64(count)), withLength(make([]byte, count)), []byte{0})
	}
	const array = `{"type":"array","items":"long"}`
	file := oneBlock(t, array, "null", zeros(1), zeros(17<<20), zeros(1))
	// Release 9edf33cb also reads the small records and rejects the large one, which can expand to 17 * 17 = 289 MiB.
	for name, budget := range map[string]*memory.Account{
		"a small process":             memory.NewRoot(128 << 20),
		"no room next to the block":   memory.NewRoot(300 << 20),
		"a share of 8/9 of a process": memory.NewRoot(320<<20).Child(memory.Pipeline, "p", 0).Child(memory.Operator, "source", 0),
		"a limit for the pipeline":    memory.NewRoot(4<<30).Child(memory.Pipeline, "p", 128<<20),
	} {
		if batches, rejected, err := readWithBudget(t, file, "v:list<int64>", budget); err != nil || !slices.Equal(batches, []int{2}) || !strings.Contains(rejected, "memory budget") {
			t.Errorf("%s: read batches of %v rows, rejected %q, and ended with %v", name, batches, rejected, err)
		}
	}
	for _, limit := range []int64{1 << 30, 4 << 30} { // the record requires more and less than a quarter
		crowded := memory.NewRoot(limit)
		crowded.Child(memory.Pipeline, "other", 0).Charge(limit - 128<<20)
		if _, rejected, err := readWithBudget(t, file, "v:list<int64>", crowded.Child(memory.Pipeline, "p", 0)); !errors.As(err, new(*memory.LimitError)) || rejected != "" {
			t.Errorf("while another pipeline holds most of %d bytes: rejected %q, and ended with %v", limit, rejected, err)
		}
	}
	batches, rejected, err := readWithBudget(t, oneBlock(t, array, "null", zeros(64<<20), zeros(1)), "v:list<int64>", memory.NewRoot(128<<20))
	if err != nil || !slices.Equal(batches, []int{1}) || !strings.Contains(rejected, "the limit is 1024 MiB") {
		t.Errorf("read batches of %v rows, rejected %q, and ended with %v", batches, rejected, err)
	}
}
