package deadletters

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"sync"

	"github.com/weirstream/weir/platform/migrate"
	"github.com/weirstream/weir/platform/plan/frontend"
	"github.com/weirstream/weir/platform/plan/planner"
	"github.com/weirstream/weir/platform/plan/sqlfile"
	"github.com/weirstream/weir/platform/service/pipelines/backfill"
	"github.com/weirstream/weir/platform/store/objects"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// maxCachedFiles is the number of entries at which declaredTopics is emptied.
const maxCachedFiles = 1 << 16

// declaredTopics caches the dead-letter topics that pipeline files name. Each scrape of the metrics asks for all of them.
type declaredTopics struct {
	mu    sync.Mutex
	names map[catalog.Digest]string
}

// letterTopic returns the topic of a pipeline's dead letters, or nil if it does not exist.
func (s *Service) letterTopic(ctx context.Context, p *catalog.Pipeline) (*catalog.Topic, error) {
	name := p.Name
	if p.Succeeds != nil { // a backfill writes to the topic of the pipeline that it replaces
		name = strings.TrimSuffix(name, backfill.Suffix)
	}
	declared, err := s.declaredTopic(ctx, p.Current.Spec)
	if t, ok := s.Catalog().Topic(p.Namespace, cmp.Or(declared, planner.DeadLetterTopic(name))); ok && err == nil {
		return t, nil
	}
	return nil, err
}

func (s *Service) declaredTopic(ctx context.Context, file catalog.Digest) (string, error) {
	c := &s.declared
	c.mu.Lock()
	name, cached := c.names[file]
	c.mu.Unlock()
	if cached {
		return name, nil
	}
	text, err := s.ReadObject(ctx, objects.File(file), file)
	if err != nil {
		return "", fmt.Errorf("cannot read the pipeline file: %w", err)
	}
	if script := frontend.Parse(nil, migrate.Text(text)); script.IsSQL() { // today's compiler can reject the queries of a stored script
		name = strings.Clone(sqlfile.Settings(script.SQL.Statements, nil).DeadLetters.Value)
	} else if f, _ := script.Pipeline(); f != nil {
		name = strings.Clone(f.DeadLetters.Value)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.names == nil || len(c.names) >= maxCachedFiles {
		c.names = map[catalog.Digest]string{}
	}
	c.names[file] = name
	return name, nil
}
