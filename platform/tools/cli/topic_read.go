package cli

import (
	"bufio"
	"bytes"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"strconv"
	"time"
	"unicode/utf8"

	"connectrpc.com/connect"
	"github.com/spf13/cobra"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
)

// readBuffer is how much output is gathered before it is written.
const readBuffer = 64 << 10

func (a *app) topicRead() *cobra.Command {
	var (
		from       string
		untilEnd   bool
		limit      uint64
		partitions []uint
		o          outputFormat
	)
	cmd := &cobra.Command{
		Use: "read NAME", Short: "Read records from a topic",
		Long: `Read records from a topic until Ctrl-C, or until --until-end or --limit is reached.
Records are ordered within each partition. Reading does not remove them.

  -o value   one value per line (the default)
  -o json    one JSON object per line with partition, sequence, row, time, key,
             headers and value; JSON values are embedded, other text is a string,
             and binary data is in key_base64 and value_base64
  -o raw     the bytes of the values, without separators`,
		Example: `  weir topic read alerts --from start
  weir topic read alerts --from start --until-end -o json | jq .value
  weir topic read alerts --from 1200 -n 10`,
		Args:              names("NAME"),
		ValidArgsFunction: a.completeName(topicNames),
		RunE: a.call(func(cmd *cobra.Command, c *clients, args []string) error {
			req := &weirv1.ReadRequest{Namespace: a.namespace, Topic: args[0], UntilEnd: untilEnd, Limit: limit}
			for _, p := range partitions {
				req.Partitions = append(req.Partitions, uint32(p))
			}
			switch from {
			case "start":
				req.From = &weirv1.ReadRequest_Start{Start: true}
			case "end":
				req.From = &weirv1.ReadRequest_End{End: true}
			default:
				n, err := strconv.ParseUint(from, 10, 64)
				if err != nil {
					return usageError(fmt.Errorf("invalid --from %q: expected start, end or a sequence number", from), "to see the range of sequence numbers, run: weir topic info %s", args[0])
				}
				req.From = &weirv1.ReadRequest_Sequence{Sequence: n}
			}
			return a.readTopic(cmd, c, req, o)
		}),
	}
	f := cmd.Flags()
	f.StringVar(&from, "from", "end", "start position: start, end (only new records) or a sequence number")
	f.BoolVar(&untilEnd, "until-end", false, "stop at the current end of the topic")
	f.Uint64VarP(&limit, "limit", "n", 0, "maximum number of records to read (0: no limit)")
	f.UintSliceVar(&partitions, "partition", nil, "read only these partitions")
	outputFlag(cmd, &o, formatValue, formatJSON, formatRaw)
	return cmd
}

func (a *app) readTopic(cmd *cobra.Command, c *clients, req *weirv1.ReadRequest, o outputFormat) error {
	s, err := c.topics.Read(cmd.Context(), connect.NewRequest(req))
	if err != nil {
		return fmt.Errorf("cannot read topic %q: %w", req.GetTopic(), err)
	}
	defer s.Close()
	w := bufio.NewWriterSize(a.env.Stdout, readBuffer)
	var line []byte
	for s.Receive() {
		for _, r := range s.Msg().GetRecords() {
			if reason := r.GetHeaders()["Weir-Error"]; reason != nil && r.Value == nil && r.Key == nil { // a gap, which is not a record
				if a.warn([]string{string(reason)}); o != formatJSON {
					continue
				}
			}
			line = appendRecord(line[:0], r, o)
			if _, err := w.Write(line); err != nil {
				return fmt.Errorf("cannot write records to topic %q: %w", req.GetTopic(), err)
			}
		}
		// A reader of a quiet topic wants each record as it comes.
		if err := w.Flush(); err != nil {
			return fmt.Errorf("cannot write records to topic %q: %w", req.GetTopic(), err)
		}
	}
	if err := s.Err(); err != nil {
		err = fmt.Errorf("cannot read topic %q: %w", req.GetTopic(), err)
		if req.GetUntilEnd() || req.GetLimit() > 0 {
			return err // Ctrl-C is not the end that was asked for
		}
		return asked(cmd.Context(), err)
	}
	return nil
}

func appendRecord(b []byte, r *weirv1.Record, o outputFormat) []byte {
	value := r.Value
	if r.GetJson() != "" {
		value = []byte(r.GetJson())
	}
	switch o {
	case formatRaw:
		return append(b, value...)
	case formatJSON:
		b = append(b, fmt.Sprintf(`{"partition":%d,"sequence":%d,"row":%d,"time":`, r.GetPartition(), r.GetSequence(), r.GetRow())...)
		if r.GetTime() == nil {
			b = append(b, "null"...)
		} else {
			b = appendText(b, r.GetTime().AsTime().UTC().Format(time.RFC3339Nano))
		}
		b = appendBytes(b, "key", r.Key)
		b = appendHeaders(b, r.GetHeaders())
		b = appendBytes(b, "value", value)
		return append(b, '}', '\n')
	}
	return append(append(b, value...), '\n')
}

// appendHeaders writes headers in the order of their names.
func appendHeaders(b []byte, headers map[string][]byte) []byte {
	b = append(b, `,"headers":{`...)
	for i, name := range sortedKeys(headers) {
		if i > 0 {
			b = append(b, ',')
		}
		b = appendText(b, name)
		b = append(b, ':')
		if v := headers[name]; utf8.Valid(v) {
			b = appendText(b, string(v))
		} else {
			b = appendText(b, base64.StdEncoding.EncodeToString(v))
		}
	}
	return append(b, '}')
}

// appendBytes writes a key or a value readably: null if there is none, a value
// that is JSON as it is, text as a string, other bytes in base 64 under a name that says so.
func appendBytes(b []byte, name string, v []byte) []byte {
	b = append(b, ',')
	switch {
	case v == nil:
		return append(appendText(b, name), ":null"...)
	case name == "value" && json.Valid(v):
		b = append(appendText(b, name), ':')
		if bytes.IndexByte(v, '\n') < 0 {
			return append(b, v...)
		}
		var one bytes.Buffer
		if json.Compact(&one, v) != nil { // cannot be: the text is valid
			return append(b, "null"...)
		}
		return append(b, one.Bytes()...)
	case utf8.Valid(v):
		return appendText(append(appendText(b, name), ':'), string(v))
	}
	return appendText(append(appendText(b, name+"_base64"), ':'), base64.StdEncoding.EncodeToString(v))
}

// readable shows bytes to a person.
func readable(v []byte) string {
	switch {
	case v == nil:
		return "(none)"
	case utf8.Valid(v):
		return string(v)
	}
	return fmt.Sprintf("%x", v)
}
