package redis

import (
	"context"
	"errors"
	"strconv"
	"strings"

	goredis "github.com/redis/go-redis/v9"
)

// ReadMarks implements database.MarkReader.
func (l *link) ReadMarks(ctx context.Context, writers []string) (map[string]uint64, error) {
	prefix, err := l.markPrefix()
	if err != nil {
		return nil, err
	}
	found := map[string]uint64{}
	return found, l.client.call(ctx, func() error {
		for _, w := range writers {
			text, err := l.client.Get(ctx, prefix+w).Result()
			if err != nil && !errors.Is(err, goredis.Nil) {
				return err
			}
			if checkpoint, err := strconv.ParseUint(text, 10, 64); err == nil {
				found[w] = checkpoint
			}
		}
		return nil
	})
}

// EvictsMarks implements database.MarkEvictor. Marker keys have no expiry, so only the allkeys policies evict them.
func (l *link) EvictsMarks(ctx context.Context) (bool, error) {
	info, err := l.info(ctx, "memory")
	return !strings.Contains(info, "maxmemory_policy:noeviction") && !strings.Contains(info, "maxmemory_policy:volatile"), err
}

// IsReplica implements database.ReplicaChecker. A cluster client reads only from primaries.
func (l *link) IsReplica(ctx context.Context) (bool, error) {
	if l.client.clustered() {
		return false, nil
	}
	info, err := l.info(ctx, "replication")
	return strings.Contains(info, "role:slave"), err
}

// info returns a section of INFO, or an empty string if the server does not allow the command.
func (l *link) info(ctx context.Context, section string) (text string, err error) {
	err = l.client.call(ctx, func() (err error) {
		if text, err = l.client.Info(ctx, section).Result(); goredis.HasErrorPrefix(err, "NOPERM") || goredis.HasErrorPrefix(err, "unknown command") {
			return nil
		}
		return err
	})
	return text, err
}
