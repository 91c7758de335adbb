package weir

import (
	"errors"
	"iter"
	"slices"

	"github.com/weirstream/weir/sdk/go/internal/abi"
	"github.com/weirstream/weir/sdk/go/internal/guest"
)

// BroadcastState is a map that is identical in every task. Handlers of broadcast inputs write it,
// and all other handlers read it. The broadcast states of a function can hold 64 MiB in total.
type BroadcastState[K MapKey, V any] struct {
	m *MapState[K, V]
	// The decoded contents at one version. An instance can cache them across calls, because the host reports changes.
	version uint64         // 0 while it is being written
	places  map[string]int // by encoded key
	list    []broadcastEntry[K, V]
	large   bool // nothing is cached, because the state is too large or is changing
}

type broadcastEntry[K MapKey, V any] struct {
	key   K
	value V
}

// keptBytes is the maximum size of a broadcast state that an instance caches. Larger state is read entry by entry.
const keptBytes = 4 << 20

// BroadcastOf declares a broadcast map from K to V.
func BroadcastOf[K MapKey, V any](f *Function, name string, opts ...StateOption) *BroadcastState[K, V] {
	s := &BroadcastState[K, V]{m: mapOf[K, V](f, name, opts), large: true}
	if s.m.state.TTLMs > 0 {
		f.fn.Fail(errors.New("state \"" + name + "\": broadcast state does not support a TTL: delete expired entries in the handler of the broadcast input"))
	}
	s.m.number = uint32(f.fn.AddBroadcast(s.m.state))
	return s
}

// Get returns the value of a key and reports whether it exists. Do not modify memory that the value
// references.
func (s *BroadcastState[K, V]) Get(ctx *Context, key K) (V, bool) {
	k := s.m.encode(key)
	if !s.kept(ctx) {
		return s.m.get(ctx, abi.BroadcastSlot, k)
	}
	if i, ok := s.places[string(k)]; ok {
		return s.list[i].value, true
	}
	var none V
	return none, false
}

// All iterates over the entries in key order. Do not modify memory that the values reference.
func (s *BroadcastState[K, V]) All(ctx *Context) iter.Seq2[K, V] {
	if !s.kept(ctx) {
		return s.m.all(ctx, abi.BroadcastSlot)
	}
	return func(yield func(K, V) bool) {
		for i := range s.list {
			if !yield(s.list[i].key, s.list[i].value) {
				return
			}
		}
	}
}

// Put sets the value of a key. Call it only in the handler of a broadcast input.
func (s *BroadcastState[K, V]) Put(ctx *Context, key K, value V) {
	s.changes(ctx)
	s.m.put(abi.BroadcastSlot, key, value)
}

// Delete removes a key. Call it only in the handler of a broadcast input.
func (s *BroadcastState[K, V]) Delete(ctx *Context, key K) {
	s.changes(ctx)
	guest.StateDelete(s.m.number, abi.BroadcastSlot, s.m.encode(key))
}

// Clear removes all keys. Call it only in the handler of a broadcast input.
func (s *BroadcastState[K, V]) Clear(ctx *Context) {
	s.changes(ctx)
	guest.StateClear(s.m.number, abi.BroadcastSlot)
}

func (s *BroadcastState[K, V]) changes(ctx *Context) {
	if ctx.call.Fn.Whole != s.m.fn {
		panic("weir: broadcast state " + s.m.state.Name + " can be written only by handlers of broadcast inputs; other handlers can only read it")
	}
}

// kept updates the decoded cache if necessary, and reports whether there is one.
func (s *BroadcastState[K, V]) kept(ctx *Context) bool {
	checkWhole(ctx, s.m.fn)
	if version := ctx.call.Broadcast; version != s.version {
		s.version = version
		s.load(ctx)
	}
	return !s.large
}

func (s *BroadcastState[K, V]) load(ctx *Context) {
	s.places, s.list = map[string]int{}, nil
	if s.large = s.version == 0; s.large {
		return
	}
	size := 0
	for k, v := range entries(&ctx.call, s.m.number, abi.BroadcastSlot) {
		if size += len(k) + len(v); size > keptBytes {
			s.places, s.list, s.large = nil, nil, true
			return
		}
		own := slices.Concat(k, v) // the call's memory is reused
		var e broadcastEntry[K, V]
		e.key, _ = decodeKey[K](own[:len(k):len(k)])
		s.m.decode(ctx, &e.value, own[len(k):])
		s.places[string(k)] = len(s.list)
		s.list = append(s.list, e)
	}
}
