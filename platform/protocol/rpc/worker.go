package rpc

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"connectrpc.com/connect"
	"google.golang.org/protobuf/types/known/timestamppb"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/raftmeta"
	"github.com/weirstream/weir/raftmeta/catalog"
)

type workerHandler struct{ *Cluster }

func (h *workerHandler) ListWorkers(ctx context.Context, r *connect.Request[weirv1.ListWorkersRequest]) (*connect.Response[weirv1.ListWorkersResponse], error) {
	return unary(ctx, r, func(context.Context, *weirv1.ListWorkersRequest) (*weirv1.ListWorkersResponse, error) {
		return &weirv1.ListWorkersResponse{Workers: h.workers()}, nil
	})
}

func (h *workerHandler) workers() []*weirv1.Worker {
	view, connected := h.View(), h.Desk.Connected()
	byEpoch := map[uint64]*weirv1.Worker{}
	var out []*weirv1.Worker
	for w := range view.Workers() {
		m := &weirv1.Worker{
			Id: w.ID, Epoch: w.Epoch, Address: w.Address, Node: w.Node, Slots: uint32(w.Slots), Version: w.Version,
			Draining: w.Draining, Connected: connected[w.Epoch], Registered: timestamppb.New(time.UnixMicro(w.Registered)),
		}
		v := h.Desk.Vitals(w.Epoch)
		m.CpusUsed, m.Cpus, m.MemoryBytes, m.MemoryLimitBytes = v.Used, uint32(v.Processors), uint64(v.MemoryBytes), uint64(v.LimitBytes)
		byEpoch[w.Epoch] = m
		out = append(out, m)
	}
	for p := range view.Pipelines("") {
		if !p.Job.State.Active() {
			continue
		}
		for _, epoch := range p.Job.Slots.Workers() {
			if m := byEpoch[epoch]; m != nil {
				m.Used += uint32(len(p.Job.Slots.Of(epoch)))
				m.Pipelines = append(m.Pipelines, catalog.Key(p.Namespace, p.Name))
			}
		}
	}
	for _, l := range h.Lost() {
		out = append(out, &weirv1.Worker{
			Id: l.ID, Epoch: l.Epoch, Address: l.Address, Node: l.Node, Slots: uint32(l.Slots), Version: l.Version,
			Registered: timestamppb.New(time.UnixMicro(l.Registered)), Pipelines: l.Held, Lost: timestamppb.New(l.At), LostReason: l.Reason,
		})
	}
	slices.SortFunc(out, func(a, b *weirv1.Worker) int { return cmp.Compare(a.Id, b.Id) })
	return out
}

func (h *workerHandler) ReadWorkerLog(ctx context.Context, r *connect.Request[weirv1.ReadWorkerLogRequest]) (*connect.Response[weirv1.ReadWorkerLogResponse], error) {
	return unary(ctx, r, func(ctx context.Context, q *weirv1.ReadWorkerLogRequest) (*weirv1.ReadWorkerLogResponse, error) {
		w, err := h.worker("read the log of", q.GetId())
		if err != nil {
			return nil, err
		}
		lines, err := h.Log(ctx, w.Epoch, int(q.GetTail()))
		if err != nil {
			return nil, fmt.Errorf("cannot read the log of worker %q: %w", q.GetId(), err)
		}
		out := &weirv1.ReadWorkerLogResponse{}
		for _, l := range lines {
			out.Lines = append(out.Lines, &weirv1.LogLine{Time: timestamppb.New(l.Time), Level: strings.ToLower(l.Level.String()), Text: l.Text})
		}
		return out, nil
	})
}

// worker finds one by its id.
func (h *workerHandler) worker(what, id string) (*catalog.Worker, error) {
	w, ok := h.View().WorkerNamed(id)
	if !ok {
		return nil, problem.Hint(fmt.Errorf("%s worker %q: no such worker: %w", what, id, catalog.ErrNotFound), "to list the registered workers, run: weir worker list")
	}
	return w, nil
}

func (h *workerHandler) DrainWorker(ctx context.Context, r *connect.Request[weirv1.DrainWorkerRequest]) (*connect.Response[weirv1.DrainWorkerResponse], error) {
	return unary(ctx, r, func(ctx context.Context, q *weirv1.DrainWorkerRequest) (*weirv1.DrainWorkerResponse, error) {
		w, err := h.worker("drain", q.GetId())
		if err != nil {
			return nil, err
		}
		if _, err := h.Desk.Drain(ctx, w.Epoch); err != nil {
			return nil, err
		}
		for _, m := range h.workers() {
			if m.Epoch == w.Epoch {
				return &weirv1.DrainWorkerResponse{Worker: m}, nil
			}
		}
		return &weirv1.DrainWorkerResponse{}, nil
	})
}

func (h *workerHandler) ListControllers(ctx context.Context, r *connect.Request[weirv1.ListControllersRequest]) (*connect.Response[weirv1.ListControllersResponse], error) {
	return unary(ctx, r, func(context.Context, *weirv1.ListControllersRequest) (*weirv1.ListControllersResponse, error) {
		members, err := h.Node.Members()
		if err != nil {
			return nil, err
		}
		leader, _ := h.Node.Leader()
		out := &weirv1.ListControllersResponse{}
		for _, m := range members {
			c := &weirv1.ClusterController{Id: m.ID, RaftAddress: m.Address, Voter: m.Voter, Leader: m.ID == leader}
			if !m.Silent.IsZero() {
				c.SilentSince = timestamppb.New(m.Silent)
			}
			if n, ok := h.View().Node(m.ID); ok {
				c.Url, c.Version = n.HTTPAddress, n.Version
			}
			out.Controllers = append(out.Controllers, c)
		}
		slices.SortFunc(out.Controllers, func(a, b *weirv1.ClusterController) int { return cmp.Compare(a.Id, b.Id) })
		return out, nil
	})
}

func (h *workerHandler) AddController(ctx context.Context, r *connect.Request[weirv1.AddControllerRequest]) (*connect.Response[weirv1.AddControllerResponse], error) {
	return unary(ctx, r, func(ctx context.Context, q *weirv1.AddControllerRequest) (*weirv1.AddControllerResponse, error) {
		if q.GetId() == "" || q.GetRaftAddress() == "" {
			return nil, fmt.Errorf("cannot add the controller: an ID and a Raft address are required: %w", catalog.ErrInvalid)
		}
		return &weirv1.AddControllerResponse{}, h.Node.AddVoter(ctx, q.GetId(), q.GetRaftAddress())
	})
}

func (h *workerHandler) RemoveController(ctx context.Context, r *connect.Request[weirv1.RemoveControllerRequest]) (*connect.Response[weirv1.RemoveControllerResponse], error) {
	return unary(ctx, r, func(ctx context.Context, q *weirv1.RemoveControllerRequest) (*weirv1.RemoveControllerResponse, error) {
		members, err := h.Node.Members()
		if err != nil {
			return nil, err
		}
		if !slices.ContainsFunc(members, func(m raftmeta.Member) bool { return m.ID == q.GetId() }) {
			return nil, problem.Hint(fmt.Errorf("cannot remove controller %q: it is not a member of the cluster: %w", q.GetId(), catalog.ErrNotFound), "to list the members, run: weir controller list")
		}
		if err := h.Node.RemoveMember(ctx, q.GetId()); err != nil {
			return nil, err
		}
		if _, ok := h.View().Node(q.GetId()); !ok {
			return &weirv1.RemoveControllerResponse{}, nil
		}
		_, err = h.Propose(ctx, &catalog.RemoveNode{At: h.Now(), ID: q.GetId()})
		return &weirv1.RemoveControllerResponse{}, err
	})
}
