package storecheck

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"os"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/weirstream/weir/platform/base/durable"
	"github.com/weirstream/weir/platform/topics/embednats/filestore/blockfile"
)

// consumerCopy is a file in a consumer's directory with its configuration and its state. NATS writes the state late, without
// a sync and without a checksum, so this copy replaces it at each start. An older state only causes redeliveries, and no
// acknowledgement is confirmed before the copy has it. Numbers are little-endian.
//
//	| configuration length 4 | configuration | state | CRC-32 of the rest 4 |
const consumerCopy = "weir-copy"

// ConsumerConfig returns the content of a consumer's configuration file, if that is intact.
func (s Store) ConsumerConfig(name string) ([]byte, error) {
	dir := Store(s.ConsumerDir(name))
	text, err := os.ReadFile(dir.path(server.JetStreamMetaFile))
	sum, sumErr := os.ReadFile(dir.path(server.JetStreamMetaFileSum))
	if err = errors.Join(err, sumErr); err == nil && !bytes.Equal(sum, s.consumerSum(name, text)) {
		err = fmt.Errorf("%s has a wrong checksum", dir.path(server.JetStreamMetaFile))
	}
	return text, err
}

func (s Store) consumerSum(name string, config []byte) []byte {
	h := blockfile.NewHash(s.Name() + "/" + name)
	h.Write(config)
	return hex.AppendEncode(nil, h.Sum(nil))
}

// CopyConsumer durably replaces a consumer's copy. After an error, it removes the copy, which would become ever older.
func (s Store) CopyConsumer(name string, config, state []byte) error {
	b := append(append(binary.LittleEndian.AppendUint32(nil, uint32(len(config))), config...), state...)
	path := Store(s.ConsumerDir(name)).path(consumerCopy)
	err := durable.Replace(path, bytes.NewReader(binary.LittleEndian.AppendUint32(b, crc32.ChecksumIEEE(b))), 0o600)
	if err != nil {
		return errors.Join(err, remove(path))
	}
	return nil
}

func parseConsumerCopy(b []byte) (config, state []byte, ok bool) {
	const lengthBytes = 4
	end := len(b) - crc32.Size
	if end < lengthBytes || crc32.ChecksumIEEE(b[:end]) != binary.LittleEndian.Uint32(b[end:]) {
		return nil, nil, false
	}
	size, rest := binary.LittleEndian.Uint32(b), b[lengthBytes:end]
	if uint64(size) > uint64(len(rest)) {
		return nil, nil, false
	}
	return rest[:size], rest[size:], true
}

// RestoreConsumers replaces the states of a closed stream's consumers, and their damaged configurations, with the copies. It
// leaves a consumer unchanged if its copy is missing or damaged.
func (s Store) RestoreConsumers() error {
	for _, name := range s.consumers() {
		if err := s.restoreConsumer(name); err != nil {
			return classify(err)
		}
	}
	return nil
}

func (s Store) restoreConsumer(name string) error {
	dir := Store(s.ConsumerDir(name))
	content, _ := os.ReadFile(dir.path(consumerCopy)) // handled like an empty file
	config, state, ok := parseConsumerCopy(content)
	if !ok || !dir.exists(server.JetStreamMetaFile) && !dir.exists(server.JetStreamMetaFileSum) { // or NATS was deleting it
		return nil
	}
	files := map[string][]byte{ConsumerState: state}
	if current, err := s.ConsumerConfig(name); err != nil {
		files[server.JetStreamMetaFile], files[server.JetStreamMetaFileSum] = config, s.consumerSum(name, config)
	} else if !creationTime(current).Equal(creationTime(config)) { // the copy is that of an earlier consumer
		return nil
	}
	for file, want := range files {
		if got, _ := os.ReadFile(dir.path(file)); !bytes.Equal(got, want) { // an unreadable file is replaced too
			if err := durable.Replace(dir.path(file), bytes.NewReader(want), 0o600); err != nil {
				return err
			}
		}
	}
	return nil
}

func creationTime(config []byte) time.Time {
	var c struct{ Created time.Time }
	_ = json.Unmarshal(config, &c) // the checksum has matched
	return c.Created
}
