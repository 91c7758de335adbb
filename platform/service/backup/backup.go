// Package backup carries what a cluster knows into one archive, and from there into
// another cluster: names, definitions, modules, sealed secrets and savepoints. It
// must not know how calls reach it, nor how any of these is made otherwise.
package backup

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/auth/secrets"
	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/service/backup/archive"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/platform/service/savepoints"
	"github.com/weirstream/weir/platform/service/topics"
	"github.com/weirstream/weir/platform/store/blob"
	"github.com/weirstream/weir/platform/store/modules"
	"github.com/weirstream/weir/raftmeta"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// Options is what a service needs.
type Options struct {
	Node       *raftmeta.Node
	Topics     *topics.Service
	Modules    *modules.Store
	Pipelines  *pipelines.Service
	Savepoints *savepoints.Service
	Secrets    *secrets.Ring
	// Archives is the object store of tiered topics.
	Archives blob.Store
	// Make makes a savepoint of a pipeline and waits for it; the leader's part.
	Make    func(ctx context.Context, uid, label string) (id string, err error)
	Version string
	Clock   func() time.Time
}

// Service makes backups and restores them.
type Service struct {
	options Options
	staging sync.Map // the IDs of the archives that restores are writing
}

// New makes a service.
func New(o Options) *Service {
	if o.Clock == nil {
		o.Clock = time.Now
	}
	return &Service{options: o}
}

func (s *Service) now() int64 { return s.options.Clock().UnixMicro() }

// leads refuses what only the leader can do.
func (s *Service) leads(what string) error {
	if s.options.Node.Leads() {
		return nil
	}
	_, address := s.options.Node.Leader()
	return fmt.Errorf("%s: %w (the leader is at %s)", what, raftmeta.ErrNotLeader, address)
}

// errNamespace refuses a namespace that is not where it is looked for.
func errNamespace(what, name, where string) error {
	return problem.Hint(problem.Refuse(catalog.ErrNotFound, "%s: namespace %q not found in %s", what, name, where), "omit --namespace to include all namespaces")
}

// SummaryMessage says what an archive holds.
func SummaryMessage(s *archive.Summary) *weirv1.BackupSummary {
	c := s.Catalog
	var withRecords *uint32
	if n := len(keep(c.Topics, func(t archive.Topic) bool { return t.Records })); n > 0 {
		withRecords = new(uint32(n))
	}
	return &weirv1.BackupSummary{
		Cluster: s.Header.Cluster, Version: s.Header.Weir, Created: timestamppb.New(s.Header.Created),
		Namespaces: uint32(len(c.Namespaces)), Tokens: uint32(len(c.Tokens)), Secrets: uint32(len(c.Secrets)), Modules: uint32(len(c.Modules)),
		Topics: uint32(len(c.Topics)), Pipelines: uint32(len(c.Pipelines)), Savepoints: uint32(len(c.Savepoints)),
		Bytes: uint64(max(s.Bytes, 0)), Warnings: s.Header.Warnings, TopicsWithRecords: withRecords,
	}
}

// isGone tells that a savepoint or pipeline was deleted meanwhile.
func isGone(err error) bool { return errors.Is(err, catalog.ErrNotFound) }
