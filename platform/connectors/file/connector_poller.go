package file

import (
	"context"
	"fmt"
	"slices"

	"github.com/weirstream/weir/platform/connectors/shared/bucketoptions"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/format/textfile"
)

// pollerPlace identifies a watched directory. A local directory belongs to the process that polls it.
func pollerPlace(env connector.Env, v connector.Values) string {
	if _, _, remote := bucketoptions.Split(v.Text("path")); v.Duration("watch") == 0 || !remote && !inHDFS(v.Text("path")) && !env.Alone {
		return ""
	}
	return connector.PlaceOf(v, slices.Concat([]connector.Field{{Name: "path"}}, bucketoptions.Fields, hdfsFields))
}

type lookout struct{ env connector.Env }

func openPoller(_ context.Context, env connector.Env, _ connector.Values) (connector.Poller, error) {
	return lookout{env}, nil
}

// News implements connector.Poller.
func (l lookout) News(ctx context.Context, of []*connector.IdleSource) ([]bool, error) {
	news := make([]bool, len(of))
	for i, left := range of {
		known, err := l.left(ctx, left)
		if err == nil {
			news[i], err = known.News(ctx)
		}
		if err != nil {
			return nil, fmt.Errorf("cannot check for new files in %s: %w", left.Options.Text("path"), err)
		}
	}
	return news, nil
}

func (l lookout) left(ctx context.Context, left *connector.IdleSource) (*IdleSource, error) {
	if known, ok := left.Known.(*IdleSource); ok {
		return known, nil
	}
	v := withLocalPath(left.Options, false)
	place, path, err := bucketOf(l.env, v)
	if err != nil {
		return nil, err
	}
	known, err := NewIdleSource(ctx, SourceConfig{
		Files: l.env.Files, Bucket: place, Path: path, Partitions: partitionColumns(v), Log: l.env.Log,
		Text:  textfile.Options{Format: FormatOf(v)},
		Watch: v.Duration("watch"), Settle: v.Duration("min_file_age"), Lanes: int(v.Number("splits")), InOrder: v.Flag("ordered_names"),
	}, left.At)
	left.Known = known
	return known, err
}

func (lookout) Close() error { return nil }
