package snapshot

import (
	"crypto/rand"
	"encoding/hex"
	"fmt"
	"strconv"
	"strings"
)

// PartID says whose a part is. Checkpoint ids are never given twice within a
// pipeline, and a merge has one of its own.
type PartID struct {
	Pipeline   string // uid
	Checkpoint uint64
	Attempt    uint64
	Worker     string
	// VolumeBits splits the part's object into volumes of 2^VolumeBits bytes; 0 writes a single object. It is not
	// encoded with the part, because object names include it.
	VolumeBits int
	// Logged stores the part's object in the checkpoint log if it fits there. It is not encoded either.
	Logged bool
	// Local means that the store is a directory, where writing a byte costs less than compressing it. It is not encoded either.
	Local bool
	// SpillDir is the directory for temporary files, or empty for the system's. It is not encoded either.
	SpillDir string
}

// MergeWorker takes the place of the worker in the names of compacted objects.
const MergeWorker = "merge"

// objectName makes a name that was never used: also a repetition after a
// time-out gets its own, for the first write may still succeed.
func (id PartID) objectName() string {
	return checkpointPrefix(id.Pipeline, id.Checkpoint, id.Attempt) + id.Worker + "/" + randomName() + volumeSuffix(id.VolumeBits)
}

func randomName() string {
	var random [8]byte
	_, _ = rand.Read(random[:]) // never fails, see crypto/rand
	return hex.EncodeToString(random[:])
}

func (id PartID) String() string {
	return fmt.Sprintf("%s/%d/%d/%s", id.Pipeline, id.Checkpoint, id.Attempt, id.Worker)
}

// checkpointPrefix has numbers of fixed width, so that names sort by age.
func checkpointPrefix(pipeline string, checkpoint, attempt uint64) string {
	return string(appendPrefix(make([]byte, 0, nameBytes), pipeline, checkpoint, attempt))
}

// nameBytes is the capacity with which most names are built on the stack.
const nameBytes = 128

func appendPrefix(b []byte, pipeline string, checkpoint, attempt uint64) []byte {
	b = appendPadded(append(append(b, pipeline...), '/'), checkpoint, 20)
	return append(appendPadded(append(b, '/'), attempt, 10), '/')
}

func appendPadded(b []byte, n uint64, width int) []byte {
	digits := strconv.AppendUint(make([]byte, 0, 20), n, 10)
	for range width - len(digits) {
		b = append(b, '0')
	}
	return append(b, digits...)
}

// parseName takes an object's name apart; false if it is none of ours.
func parseName(name string) (pipeline string, checkpoint, attempt uint64, ok bool) {
	parts := strings.Split(name, "/")
	if len(parts) < 4 || len(parts[1]) != 20 || len(parts[2]) < 10 {
		return "", 0, 0, false
	}
	checkpoint, err1 := strconv.ParseUint(parts[1], 10, 64)
	attempt, err2 := strconv.ParseUint(parts[2], 10, 64)
	return parts[0], checkpoint, attempt, err1 == nil && err2 == nil
}
