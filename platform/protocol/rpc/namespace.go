package rpc

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"math"
	"time"

	"connectrpc.com/connect"
	"google.golang.org/protobuf/types/known/timestamppb"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/auth"
	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/connectors/shared/allowlist"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// maxNamespaces bounds a list of namespaces.
const maxNamespaces = 10000

func (h *systemHandler) CreateNamespace(ctx context.Context, r *connect.Request[weirv1.CreateNamespaceRequest]) (*connect.Response[weirv1.CreateNamespaceResponse], error) {
	return unary(ctx, r, h.createNamespace)
}

func (h *systemHandler) ListNamespaces(ctx context.Context, r *connect.Request[weirv1.ListNamespacesRequest]) (*connect.Response[weirv1.ListNamespacesResponse], error) {
	return unary(ctx, r, h.listNamespaces)
}

func (h *systemHandler) DeleteNamespace(ctx context.Context, r *connect.Request[weirv1.DeleteNamespaceRequest]) (*connect.Response[weirv1.DeleteNamespaceResponse], error) {
	return unary(ctx, r, h.deleteNamespace)
}

func (h *systemHandler) SetNamespaceLimits(ctx context.Context, r *connect.Request[weirv1.SetNamespaceLimitsRequest]) (*connect.Response[weirv1.SetNamespaceLimitsResponse], error) {
	return unary(ctx, r, h.setNamespaceLimits)
}

func (h *systemHandler) createNamespace(ctx context.Context, r *weirv1.CreateNamespaceRequest) (*weirv1.CreateNamespaceResponse, error) {
	if err := h.proposeNamespace(ctx, r.GetName()); err != nil {
		return nil, err
	}
	state := h.deps.Node.View()
	n, ok := state.Namespace(r.GetName())
	if !ok {
		return nil, fmt.Errorf("cannot create namespace %s: the namespace was deleted concurrently: %w", r.GetName(), catalog.ErrConflict)
	}
	return &weirv1.CreateNamespaceResponse{Namespace: namespaceMessage(state, n)}, nil
}

// proposeNamespace creates a namespace. With authentication it starts without file access.
func (h *systemHandler) proposeNamespace(ctx context.Context, name string) error {
	create := &catalog.CreateNamespace{At: time.Now().UnixMicro(), Name: name}
	if h.deps.Gate.requiresTokens() {
		return h.proposeClosedNamespace(ctx, create)
	}
	_, err := h.deps.Node.Propose(ctx, create)
	return err
}

// proposeClosedNamespace creates a namespace and its limit in one Raft entry, so it never exists without the limit.
func (h *systemHandler) proposeClosedNamespace(ctx context.Context, create *catalog.CreateNamespace) error {
	// Commands in an entry succeed independently, so an existing namespace must be rejected first or it would be closed.
	if err := h.deps.Node.Barrier(ctx); err != nil {
		return err
	}
	if _, _, err := h.deps.Node.View().Apply(create); err != nil {
		return err
	}
	outcomes, err := h.deps.Node.ProposeAll(ctx, create, &catalog.SetLimits{At: create.At, Namespace: create.Name, Limits: catalog.LimitChange{Folders: new(allowlist.None)}})
	if err != nil {
		return err
	}
	return cmp.Or(outcomes[0].Err, outcomes[1].Err)
}

func (h *systemHandler) listNamespaces(ctx context.Context, _ *weirv1.ListNamespacesRequest) (*weirv1.ListNamespacesResponse, error) {
	state, out := h.deps.Node.View(), &weirv1.ListNamespacesResponse{}
	caller := auth.From(ctx)
	for n := range state.Namespaces() {
		if !caller.Sees(n.Name) {
			continue
		}
		if len(out.Namespaces) == maxNamespaces {
			return nil, fmt.Errorf("cannot list namespaces: the result exceeds the limit of %d entries; delete empty namespaces: %w", maxNamespaces, catalog.ErrTooLarge)
		}
		out.Namespaces = append(out.Namespaces, namespaceMessage(state, n))
	}
	return out, nil
}

func (h *systemHandler) deleteNamespace(ctx context.Context, r *weirv1.DeleteNamespaceRequest) (*weirv1.DeleteNamespaceResponse, error) {
	if _, err := h.deps.Node.Propose(ctx, &catalog.DeleteNamespace{At: time.Now().UnixMicro(), Name: r.GetName()}); err != nil {
		if errors.Is(err, catalog.ErrInUse) {
			err = problem.Hint(err, "delete that object first; add --namespace %s to the command that deletes it", r.GetName())
		}
		return nil, err
	}
	return &weirv1.DeleteNamespaceResponse{}, nil
}

func (h *systemHandler) setNamespaceLimits(ctx context.Context, r *weirv1.SetNamespaceLimitsRequest) (*weirv1.SetNamespaceLimitsResponse, error) {
	c := &catalog.SetLimits{At: time.Now().UnixMicro(), Namespace: r.GetName()}
	if l := r.GetLimits(); l != nil {
		if len(l.ProtoReflect().GetUnknown()) > 0 {
			return nil, problem.Hint(fmt.Errorf("cannot set limits for namespace %s: the request contains an unknown limit: %w", r.GetName(), catalog.ErrInvalid),
				"use a client of the same version as the server")
		}
		if n := max(l.GetTopicBytes(), l.GetModuleBytes(), l.GetGuestMemory(), l.GetTotalMemory(), l.GetPipelineMemory(), l.GetQueryMemory()); n > math.MaxInt64 {
			return nil, fmt.Errorf("cannot set limits for namespace %s: a limit of %d bytes is out of range: %w", r.GetName(), n, catalog.ErrInvalid)
		}
		c.Limits = catalog.LimitChange{Slots: as[int](l.Slots), Pipelines: as[int](l.Pipelines), Modules: as[int](l.Modules), ModuleBytes: as[int64](l.ModuleBytes),
			GuestShare: as[int](l.CpuMillicores), GuestMemory: as[int64](l.GuestMemory)}
		h.limitMemory(c, l)
		c.Limits.TopicBytes, c.Limits.ReadTokenRequests = as[int64](l.TopicBytes), l.ReadTokenRequests
		if err := limitReach(c, l); err != nil {
			return nil, err
		}
	}
	if _, err := h.deps.Node.Propose(ctx, c); err != nil {
		return nil, err
	}
	state := h.deps.Node.View()
	n, ok := state.Namespace(r.GetName())
	if !ok {
		return nil, fmt.Errorf("cannot set limits for namespace %s: the namespace was deleted concurrently: %w", r.GetName(), catalog.ErrConflict)
	}
	return &weirv1.SetNamespaceLimitsResponse{Namespace: namespaceMessage(state, n)}, nil
}

func (h *systemHandler) limitMemory(c *catalog.SetLimits, l *weirv1.NamespaceLimits) {
	var now catalog.MemoryLimits
	if n, ok := h.deps.Node.View().Namespace(c.Namespace); ok {
		now = n.Limits.Memory
	}
	or := func(given *uint64, current int64) int64 { return *cmp.Or(as[int64](given), &current) }
	c.Limits.SetMemory(now, catalog.MemoryLimits{Total: or(l.TotalMemory, now.Total), Pipeline: or(l.PipelineMemory, now.Pipeline), Query: or(l.QueryMemory, now.Query)})
}

// limitReach adds what connectors may reach.
func limitReach(c *catalog.SetLimits, l *weirv1.NamespaceLimits) error {
	c.Limits.Hosts, c.Limits.Folders = l.Hosts, l.Directories
	if _, err := allowlist.Parse(c.Namespace, l.GetHosts(), l.GetDirectories()); err != nil {
		return fmt.Errorf("cannot set limits for namespace %s: %w: %w", c.Namespace, err, catalog.ErrInvalid)
	}
	return nil
}

// as gives a number another type, and nil for nil.
func as[To, From int | int64 | uint32 | uint64](n *From) *To {
	if n == nil {
		return nil
	}
	return new(To(*n))
}

func limitsMessage(l catalog.Limits) *weirv1.NamespaceLimits {
	return &weirv1.NamespaceLimits{Slots: as[uint32](&l.Slots), Pipelines: as[uint32](&l.Pipelines), Modules: as[uint32](&l.Modules), ModuleBytes: as[uint64](&l.ModuleBytes),
		GuestMemory: as[uint64](&l.Guests.MemoryBytes), Hosts: &l.Hosts,
		CpuMillicores: as[uint32](&l.Guests.Share), Directories: &l.Folders, TopicBytes: as[uint64](&l.TopicBytes), ReadTokenRequests: &l.ReadTokenRequests,
		TotalMemory: as[uint64](&l.Memory.Total), PipelineMemory: as[uint64](&l.Memory.Pipeline), QueryMemory: as[uint64](&l.Memory.Query)}
}

func namespaceMessage(state *catalog.State, n *catalog.Namespace) *weirv1.Namespace {
	out := &weirv1.Namespace{Name: n.Name, Topics: length(state.Topics(n.Name)), Modules: length(state.Modules(n.Name)), Pipelines: length(state.Pipelines(n.Name)),
		Limits: limitsMessage(n.Limits), Used: limitsMessage(state.Used(n.Name))}
	out.Used.CpuMillicores, out.Used.GuestMemory = nil, nil // only workers know
	out.Used.TotalMemory, out.Used.PipelineMemory, out.Used.QueryMemory = nil, nil, nil
	out.Used.Hosts, out.Used.Directories, out.Used.ReadTokenRequests = nil, nil, nil
	out.Used.TopicBytes = new(uint64(state.TopicBytes(n.Name)))
	if n.Created > 0 {
		out.Created = timestamppb.New(time.UnixMicro(n.Created))
	}
	return out
}

func length[T any](all iter.Seq[T]) uint32 {
	n := uint32(0)
	for range all {
		n++
	}
	return n
}
