package file

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/weirstream/weir/platform/connectors/shared/miniotest"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/connectortest"
	"github.com/weirstream/weir/platform/store/blob/bucket"
)

// Files that arrive in one directory of a bucket are written to another.
func TestACopyBetweenDirectoriesSurvivesKillsAndOutages(t *testing.T) {
	server, next := miniotest.Shared(t), 0
	name := server.Bucket(t)
	in := func(t *testing.T, dial connectortest.Dial) *bucket.Files {
		t.Helper()
		files, err := bucket.OpenFiles(name, bucket.Access{Endpoint: server.Endpoint(), Region: miniotest.Region, KeyID: miniotest.Key, Secret: miniotest.Secret}, bucket.Limits{Dial: dial})
		if err != nil {
			t.Fatal(err)
		}
		return files
	}
	files := in(t, nil)
	connectortest.Survive(t, connectortest.Way{
		Source: func(t *testing.T, dial connectortest.Dial) connector.Source {
			return whole{sourceOf(t, "json", SourceConfig{Path: "landing/", Bucket: in(t, dial), Watch: time.Millisecond})}
		},
		Sink: func(t *testing.T, dial connectortest.Dial) connector.Sink {
			return sinkOf(t, SinkConfig{Path: "lake/", Bucket: in(t, dial), RollBytes: 1})
		},
		Put: func(t *testing.T, n int) {
			for range 3 { // files
				if err := files.Create(t.Context(), fmt.Sprintf("landing/%05d.json", next), []byte(jsonLines(next, next+n/3))); err != nil {
					t.Fatal(err)
				}
				next += n / 3
			}
		},
		Visible: func(t *testing.T) []string { return linesIn(t, files, "lake/") },
		Once:    true,
	})
}

// whole returns positions in the form that checkpoints store.
type whole struct{ connector.Source }

type wholeReader struct{ connector.Reader }

func (w whole) Open(ctx context.Context, split connector.Split, after connector.Position) (connector.Reader, error) {
	r, err := w.Source.Open(ctx, split, after)
	return wholeReader{r}, err
}

func (w wholeReader) Next(ctx context.Context) (connector.Fetch, error) {
	f, err := w.Reader.Next(ctx)
	if err == nil {
		f.After, err = connector.ReaderHooksOf(w.Reader).Keep(f.After)
	}
	return f, err
}
