package archive

import (
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/weirstream/weir/platform/topics/topicarchive"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// maxRecordsBytes limits one object of a topic's records.
const maxRecordsBytes = 256 << 20

func recordsDir(topic, stream int) string { return fmt.Sprintf("records/%06d/%d/", topic+1, stream) }

// Records writes an object of the topic with an index in the catalog. The root of a stream's objects must be the last.
func (w *Writer) Records(topic, stream int, name string, content []byte) error {
	return w.entry(recordsDir(topic, stream)+name, content)
}

func (r *reader) records(topics []Topic, v Visit) error {
	for i := range topics {
		t := &topics[i]
		if t.Records && t.Streams > catalog.MaxPartitions {
			return damaged("topic %.63q has %d streams", t.Name, t.Streams)
		}
		for stream := 0; t.Records && stream < max(t.Streams, 1); stream++ {
			if err := r.streamRecords(recordsDir(i, stream), t, stream, v); err != nil {
				return err
			}
		}
	}
	return nil
}

func (r *reader) streamRecords(dir string, t *Topic, stream int, v Visit) error {
	for {
		h, err := r.next()
		if errors.Is(err, io.EOF) {
			return damaged("the archive ends in the records of topic %.63q", t.Name)
		}
		if err != nil {
			return err
		}
		name, ok := strings.CutPrefix(h.Name, dir)
		if generation, _ := topicarchive.ParseName(name); !ok || generation == 0 {
			return damaged("found %.100q, expected the records of topic %.63q", h.Name, t.Name)
		}
		content, err := r.whole(h, maxRecordsBytes)
		if err == nil && v.Records != nil {
			err = v.Records(t, stream, name, content)
		}
		if err != nil || topicarchive.IsRoot(name) {
			return err
		}
	}
}
