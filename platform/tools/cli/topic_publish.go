package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"sync/atomic"
	"time"

	"connectrpc.com/connect"
	"github.com/spf13/cobra"

	"github.com/weirstream/weir/abi/frame"
	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/record/format/textfile"
)

// publishing is one run of `weir topic publish`.
type publishing struct {
	recordsOf
	topic, file              string
	implied                  bool // nobody named the file
	codec                    string
	rate                     float64
	skip                     uint64
	o                        outputFormat
	read, stored, storedLine atomic.Uint64 // bytes of the file; records; lines
	started                  time.Time
}

func (a *app) topicPublish() *cobra.Command {
	p := &publishing{}
	cmd := &cobra.Command{
		Use:   "publish NAME [--file FILE]",
		Short: "Publish records from a file or standard input",
		Long: `Publish records from a file, or from standard input (a pipe, or --file -). Compressed
input is decompressed automatically.

  --format json   one JSON value per line, or a single JSON array; --key FIELD
                  selects the key field
  --format csv    the first row names the columns and is sent with each record in
                  the Csv-Header header; --key FIELD selects the key column
  --format raw    one record per line, unparsed; --key-separator splits each line
                  into key and value

The default format is csv for .csv and .tsv files, and json otherwise. Avro container
files and Parquet files are detected by their content, and their rows are published as
JSON.

Records with the same key go to the same partition in file order. Records without a
key, including those whose key field is null, are distributed across the partitions,
and are stored in file order. A table with a primary key applies them in that order;
other queries read the partitions concurrently.

No record is published twice. A request is retried only if it could not reach the
server. If a response is lost, the records may or may not have been stored, so the
command stops and reports the last line that is known to be stored. Use --skip to
continue from there.`,
		Example: `  weir topic publish flights --file flights.jsonl.gz --key origin
  tail -f events.log | weir topic publish events --format raw
  weir topic publish load --file load.jsonl --key id --rate 20000`,
		Args:              names("NAME"),
		ValidArgsFunction: a.completeName(topicNames),
		RunE: a.call(func(cmd *cobra.Command, c *clients, args []string) error {
			p.topic = args[0]
			if p.file == "" && piped(a.env.Stdin) {
				p.file, p.implied = "-", true
			}
			if err := p.check(); err != nil {
				return err
			}
			return a.publish(cmd.Context(), c, p)
		}),
	}
	f := cmd.Flags()
	f.StringVarP(&p.file, "file", "f", "", "input file, or - for standard input")
	f.StringVar(&p.format, "format", "", "input format: json, csv or raw (default: based on the file extension)")
	f.StringVar(&p.keyField, "key", "", "field to use as the record key (json and csv)")
	f.StringVar(&p.delimiter, "delimiter", "", "CSV field delimiter (default: detected from the header)")
	f.StringVar(&p.header, "header", "yes", "whether the CSV input has a header row: yes or no")
	f.StringVar(&p.encoding, "encoding", "", "character encoding of the input, such as windows-1252 (default: UTF-8)")
	f.StringVar(&p.separator, "key-separator", "", "separator between key and value (raw)")
	f.Float64Var(&p.rate, "rate", 0, "maximum records per second (0: no limit)")
	f.Uint64Var(&p.skip, "skip", 0, "skip this many lines of the input")
	f.StringVar(&p.codec, "codec", "s2", "compression codec for frames: none, s2 or zstd")
	outputFlag(cmd, &p.o, formatTable, formatJSON)
	return cmd
}

// piped tells whether standard input is a pipe or a file, so that nobody has to say so.
func piped(in io.Reader) bool {
	f, ok := in.(*os.File)
	if !ok {
		return false
	}
	info, err := f.Stat()
	return err == nil && (info.Mode().IsRegular() || info.Mode()&os.ModeNamedPipe != 0)
}

func (p *publishing) check() error {
	if p.file == "" {
		return usageError(errors.New("--file is required"), "specify a file, or - for standard input")
	}
	if p.format == "" {
		p.format = "json"
		if textfile.FormatOf(p.file) == "csv" {
			p.format = "csv"
		}
		if p.separator != "" {
			p.format = "raw"
		}
	}
	switch {
	case p.format != "json" && p.format != "csv" && p.format != "raw":
		return usageError(fmt.Errorf("unknown format %q", p.format), "use --format json, csv or raw")
	case p.format == "raw" && p.keyField != "":
		return usageError(errors.New("--key cannot be used with --format raw"), "use --key-separator to split each line into key and value")
	case p.format != "raw" && p.separator != "":
		return usageError(errors.New("--key-separator requires --format raw"), "use --key to select the key field")
	case p.header != "yes" && p.header != "no":
		return usageError(fmt.Errorf("invalid value %q for --header", p.header), "use yes or no")
	case p.header == "no" && p.keyField != "":
		return usageError(errors.New("--key cannot be used with --header=no"), "add a header row with the column names")
	case p.format != "csv" && p.delimiter != "":
		return usageError(errors.New("--delimiter requires CSV input"), "add --format csv")
	case p.rate < 0:
		return usageError(errors.New("--rate must not be negative"), "omit the flag to publish without a rate limit")
	}
	return nil
}

func (a *app) publish(ctx context.Context, c *clients, p *publishing) error {
	r, err := c.topics.GetTopic(ctx, connect.NewRequest(&weirv1.GetTopicRequest{Namespace: a.namespace, Name: p.topic}))
	if err != nil {
		err = fmt.Errorf("cannot publish to topic %q: %w", p.topic, err)
		if connect.CodeOf(err) == connect.CodeNotFound {
			return fail(ExitNotFound, fmt.Errorf("topic %q not found in namespace %s", p.topic, a.namespace), "create it with: weir topic create %s", p.topic)
		}
		return err
	}
	var b batcher = &recordBatcher{}
	if r.Msg.GetTopic().GetLayout() != weirv1.Layout_LAYOUT_RECORDS {
		codec, err := frame.ParseCodec(p.codec)
		if err != nil {
			return usageError(err, "omit --codec to use s2")
		}
		b = newFrameBatcher(max(int(r.Msg.GetTopic().GetPartitions()), 1), codec)
	}
	in, total, err := a.publishInput(p)
	if err != nil {
		return fmt.Errorf("read records: %w", err)
	}
	stop := make(chan struct{}) // closed when no more records are wanted
	records, err := newRecordReader(newPausing(in, stop), p.recordsOf)
	if err != nil {
		return usageError(err, "see: weir topic publish --help")
	}
	p.started = time.Now()
	line := a.startProgress(p.progressText(total))
	err = p.pump(ctx, records, b, func(ctx context.Context, q *publication) error {
		return c.send(ctx, a.namespace, p.topic, q)
	})
	close(stop)
	line.end()
	if n := records.nullKeys.Load(); n > 0 {
		a.caution(fmt.Sprintf("key field %q is null in %s; such records are published without a key", p.keyField, many(n, "record")), "")
	}
	if p.file != "-" {
		err = errors.Join(err, in.Close())
	}
	took := time.Since(p.started)
	if errors.Is(err, context.Canceled) && !isFailure(err) {
		return fail(ExitInterrupted, fmt.Errorf("interrupted after storing %s records", count(p.stored.Load())), "continue with --skip %d", p.storedLine.Load())
	}
	if err != nil {
		return err
	}
	if p.implied && p.read.Load() == 0 {
		return usageError(errors.New("no --file was specified, and standard input is empty"), "specify a file with --file")
	}
	if p.o == formatJSON {
		_, err := fmt.Fprintf(a.env.Stdout, "{\"records\":%d,\"seconds\":%.3f}\n", p.stored.Load(), took.Seconds())
		return err
	}
	for _, note := range records.text.Notes() {
		a.confirm("%s: %s", p.file, note)
	}
	a.confirm("published %s to %s in %s (%s)", many(p.stored.Load(), "record"), p.topic, span(took), rate(p.stored.Load(), took))
	return nil
}

// publishInput opens the file and tells its size, 0 if unknown.
func (a *app) publishInput(p *publishing) (io.ReadCloser, int64, error) {
	if p.file == "-" {
		in, err := a.openCounted("-", &p.read)
		return in, 0, err
	}
	var total int64
	if info, err := os.Stat(p.file); err == nil && info.Mode().IsRegular() {
		total = info.Size()
	}
	in, err := a.openCounted(p.file, &p.read)
	return in, total, err
}

func (p *publishing) progressText(total int64) func(time.Duration) string {
	return func(elapsed time.Duration) string {
		text := fmt.Sprintf("%s records, %s", count(p.stored.Load()), rate(p.stored.Load(), elapsed))
		if total > 0 {
			text += fmt.Sprintf(", %d%% read", min(100, int64(p.read.Load())*100/total))
		}
		return text
	}
}

// pump reads, batches and sends. One request is on its way while the next is built.
func (p *publishing) pump(ctx context.Context, r *recordReader, b batcher, send func(context.Context, *publication) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	requests := make(chan *publication)
	drained := make(chan struct{}) // closed when the last request is answered
	go func() {
		defer close(drained)
		for q := range requests {
			if context.Cause(ctx) != nil {
				continue
			}
			if err := send(ctx, q); err != nil {
				cancel(p.lost(ctx, q, err))
				continue
			}
			p.stored.Add(q.count)
			p.storedLine.Store(q.lastLine)
		}
	}()
	err := p.feed(ctx, r, b, requests)
	close(requests)
	<-drained
	if cause := context.Cause(ctx); cause != nil {
		return cause
	}
	if err != nil && p.stored.Load() > 0 {
		f := explain(err)
		f.hint += fmt.Sprintf("; the preceding %s records are stored, so continue with --skip %d", count(p.stored.Load()), p.storedLine.Load())
		return f
	}
	return err
}

// feed gives requests to the sender until the input ends.
func (p *publishing) feed(ctx context.Context, r *recordReader, b batcher, requests chan<- *publication) error {
	flush := func() error {
		q, err := b.cut()
		if q == nil || err != nil {
			return err
		}
		select {
		case requests <- q:
			return nil
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	pace := pacer{rate: p.rate, start: time.Now()}
	for {
		rec, err := r.next()
		switch {
		case errors.Is(err, io.EOF):
			return flush()
		case errors.Is(err, errLinger):
			if ctx.Err() != nil {
				return context.Cause(ctx)
			}
			if err := flush(); err != nil {
				return err
			}
			continue
		case err != nil:
			return errors.Join(flush(), err)
		case rec.line <= p.skip:
			continue
		}
		full := b.add(rec, time.Now().UnixMicro())
		wait := pace.after(1)
		if !full && wait == 0 {
			continue
		}
		if err := flush(); err != nil {
			return err
		}
		if wait > 0 {
			select {
			case <-time.After(wait):
			case <-ctx.Done():
				return context.Cause(ctx)
			}
		}
	}
}

// lost says what is known of the records after a request that was not answered.
func (p *publishing) lost(ctx context.Context, q *publication, err error) error {
	f := explain(fmt.Errorf("cannot publish to topic %q: %w", p.topic, err))
	if ctx.Err() != nil {
		f = &failure{exit: ExitInterrupted, text: "interrupted", err: err}
	}
	certain := fmt.Sprintf("%s records are stored, up to line %d", count(p.stored.Load()), q.firstLine-1)
	switch {
	case notReached(err):
		f.exit = ExitUnreachable
		f.text = fmt.Sprintf("cannot publish to topic %q: the server is unreachable: %s", p.topic, certain)
		f.hint = fmt.Sprintf("when the server is available again, continue with --skip %d", q.firstLine-1)
	default:
		f.text += fmt.Sprintf(": %s; lines %d to %d may be partially stored", certain, q.firstLine, q.lastLine)
		f.hint = fmt.Sprintf("continue with --skip %d to avoid losing records, or with --skip %d to avoid duplicates", q.firstLine-1, q.lastLine)
	}
	return f
}

// pacer holds back records beyond a rate.
type pacer struct {
	rate  float64
	start time.Time
	sent  uint64
}

// pacerGrain is the shortest pause that is worth a request of its own.
const pacerGrain = 5 * time.Millisecond

// after counts records and gives how long to wait before the next.
func (p *pacer) after(n uint64) time.Duration {
	if p.rate == 0 {
		return 0
	}
	p.sent += n
	due := time.Duration(float64(p.sent) / p.rate * float64(time.Second))
	if wait := due - time.Since(p.start); wait >= pacerGrain {
		return wait
	}
	return 0
}
