package dev

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/record/format/csv"
	"github.com/weirstream/weir/platform/record/format/textfile"
	"github.com/weirstream/weir/platform/tools/cli"
)

// feed is a file whose records go to a topic as they appear.
type feed struct {
	topic, path string
	namespace   string // empty until the topic is there
	in          *growing
	text        *textfile.Reader // nil: the file is to be read from its beginning
	headers     map[string][]byte
	waiting     []*weirv1.Record // read, and not published yet
	failed      string           // the last complaint, so that each is made once
}

// feedBytes is how much is published at once.
const feedBytes = 1 << 20

// growing reads a file that may be replaced by a longer one, as editors do.
type growing struct {
	path   string
	offset int64
}

// errQuiet says that the file has no more for now.
var errQuiet = errors.New("no new data is available yet")

// Read implements io.Reader.
func (g *growing) Read(b []byte) (n int, err error) {
	file, err := os.Open(g.path)
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, file.Close()) }()
	n, err = file.ReadAt(b, g.offset)
	g.offset += int64(n)
	if errors.Is(err, io.EOF) {
		if err = nil; n == 0 {
			return 0, errQuiet
		}
	}
	return n, err
}

func parseFeeds(topics []string) ([]*feed, error) {
	var feeds []*feed
	for _, t := range topics {
		name, path, ok := strings.Cut(t, "=")
		if !ok || name == "" || path == "" {
			return nil, fmt.Errorf("invalid --topic %s: expected NAME=FILE", t)
		}
		if strings.HasSuffix(path, ".gz") {
			return nil, fmt.Errorf("cannot publish to topic %s: file %s is compressed and cannot be followed as it grows; decompress the file first", name, path)
		}
		if _, err := os.Stat(path); err != nil {
			return nil, fmt.Errorf("cannot publish to topic %s: %w", name, err)
		}
		feeds = append(feeds, &feed{topic: name, path: path})
	}
	return feeds, nil
}

// feed publishes what the files have grown by.
func (l *loop) feed(ctx context.Context) {
	for _, f := range l.feeds {
		if f.namespace == "" {
			continue
		}
		err := f.next(ctx, func(records []*weirv1.Record) error {
			_, err := l.topics.Publish(ctx, connect.NewRequest(&weirv1.PublishRequest{Namespace: f.namespace, Topic: f.topic, Records: records}))
			return err
		})
		if err == nil || ctx.Err() != nil {
			f.failed = ""
			continue
		}
		if text := "publish to topic " + f.topic + ": " + describe(err); text != f.failed {
			f.failed = text
			l.options.Say(cli.DevEvent{Step: cli.DevFailed, Text: text})
		}
	}
}

// next publishes what is whole and was not read yet. A file that has shrunk begins anew.
func (f *feed) next(ctx context.Context, publish func([]*weirv1.Record) error) error {
	info, err := os.Stat(f.path)
	if err != nil {
		return err
	}
	if f.text == nil || info.Size() < f.in.offset {
		if err := f.begin(); err != nil {
			f.text = nil
			if errors.Is(err, errQuiet) {
				return nil
			}
			return err
		}
	} else if f.text.Buffered() && f.text.Seekable() { // a record that was not whole may have been edited
		at, number := f.text.Position()
		f.in.offset = at
		f.text.Continue(f.in, at, number)
	}
	for ctx.Err() == nil {
		broken := f.read()
		if len(f.waiting) > 0 {
			if err := publish(f.waiting); err != nil {
				return err
			}
			f.waiting = nil
		}
		if errors.Is(broken, errQuiet) {
			return nil
		}
		if broken != nil {
			return broken
		}
	}
	return nil
}

// begin reads what stands before the first record.
func (f *feed) begin() (err error) {
	f.in, f.headers = &growing{path: f.path}, nil
	o := textfile.Options{Format: textfile.FormatOf(f.path), Header: textfile.WithHeader, Grows: true}
	if o.Format == "" {
		o.Format = "raw"
	}
	if f.text, err = textfile.New(f.in, o); err != nil {
		return err
	}
	if err := f.text.Begin(); err != nil || f.text.Said().Header == "" {
		return err
	}
	h, err := csv.ReadHead([]byte(f.text.Said().Header), nil, f.text.Said())
	f.headers = map[string][]byte{csv.HeaderField: []byte(h.Text())}
	return err
}

// read gathers records to publish; errQuiet: those are all for now.
func (f *feed) read() error {
	for size := 0; size < feedBytes; {
		r, err := f.text.Next()
		if err != nil {
			return err
		}
		if r.Err != nil {
			return fmt.Errorf("%s, line %d: %w", f.path, r.Number, r.Err)
		}
		value := bytes.Clone(r.Value)
		if bytes.IndexByte(value, '\n') >= 0 && f.headers == nil { // readers of the topic expect a line
			if line := new(bytes.Buffer); json.Compact(line, value) == nil {
				value = line.Bytes()
			}
		}
		f.waiting = append(f.waiting, &weirv1.Record{Value: value, Headers: f.headers})
		size += len(value)
	}
	return nil
}
