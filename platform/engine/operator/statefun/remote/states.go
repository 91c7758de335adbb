package remote

import (
	"encoding/json"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/connectors/shared/statefun/wire"
	"github.com/weirstream/weir/platform/record/functions"
	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/platform/store/state"
)

// itemSpecs is the snapshot item with the states that a type has declared.
const itemSpecs = "specs"

// spec is a state that a type has declared. After a restart its functions are asked
// anew, since their owner may have changed what they declare: until then requests are
// without the state, and what there is of it ends as it was declared before.
type spec struct {
	wire.Spec
	declared bool // since the task began
}

// maxNameBytes bounds a state's name, which is a key in the state of an address.
const maxNameBytes = 1024

func (o *Operator) spec(typ, name string) *spec {
	specs := o.specs[typ]
	for i := range specs {
		if specs[i].Name == name {
			return &specs[i]
		}
	}
	return nil
}

// register notes the states that a function asks for. The first word on a state
// counts: another type for it is that address's error. So does the first word since
// the task began on when it ends.
func (o *Operator) register(a *address) error {
	added := false
	for _, s := range o.reply.Missing {
		known := o.spec(a.Type, s.Name)
		switch {
		case len(s.Name) > maxNameBytes:
			return fmt.Errorf("%w: a state name is %d bytes long, but the limit is %d", wire.ErrReply, len(s.Name), maxNameBytes)
		case known == nil && len(o.specs[a.Type]) == MaxStates:
			return fmt.Errorf("%w: the function declares more than %d state variables", wire.ErrReply, MaxStates)
		case known == nil:
			o.specs[a.Type] = append(o.specs[a.Type], spec{s, true})
			added = true
		case known.Typename != s.Typename:
			return fmt.Errorf("%w: state %s is declared with type %s, but was previously declared with type %s", wire.ErrReply, s.Name, s.Typename, known.Typename)
		case !known.declared:
			*known = spec{s, true}
			added = true
		}
	}
	// Another address may have taught the host the same in the meantime; asking for what every request has, again and again, is a loop.
	if a.asked++; !added && a.asked > 2 {
		return fmt.Errorf("%w: the function keeps reporting state values as missing, although the request includes them", wire.ErrReply)
	}
	return nil
}

// writeStates gives a request every state of the type, with its value if it has one,
// and says how many bytes those have.
func (o *Operator) writeStates(a *address, slot state.Slot, called int64) (size int, err error) {
	now := o.ctx.Clock()
	for i := range o.specs[a.Type] {
		s := &o.specs[a.Type][i]
		if !s.declared {
			continue
		}
		v, found, err := o.value(slot, []byte(s.Name))
		if err != nil {
			return 0, err
		}
		if !found || ends(&s.Spec, v.written, called) <= now {
			o.request.State(s.Name, nil)
			continue
		}
		size += len(v.Value)
		o.request.State(s.Name, &v.Typed)
	}
	return size, nil
}

// ends is when a value ends (microseconds); never: the end of time.
func ends(s *wire.Spec, written, called int64) int64 {
	if s.AfterMillis <= 0 || s.AfterMillis > math.MaxInt64/2000 {
		return math.MaxInt64
	}
	switch s.Expiration {
	case wire.AfterWrite:
		return written + s.AfterMillis*1000
	case wire.AfterInvoke:
		return max(written, called) + s.AfterMillis*1000
	}
	return math.MaxInt64
}

// watchExpiry sets the timer at which the first value of an address ends. One
// that is due earlier already looks again then.
func (o *Operator) watchExpiry(a *address, slot state.Slot, st status) {
	if !slices.ContainsFunc(o.specs[a.Type], func(s spec) bool { return s.Expiration != wire.NeverExpires }) {
		return
	}
	first := int64(math.MaxInt64)
	called := st.called()
	for name, stored := range o.ctx.State.Scan(slot, stateValues, nil) {
		if isPart(name) {
			break // the parts stand last
		}
		s := o.spec(a.Type, string(name))
		v, err := readValue(stored)
		if s != nil && err == nil {
			first = min(first, ends(&s.Spec, v.written, called))
		}
	}
	if first == math.MaxInt64 || st.expiry() != 0 && st.expiry() <= first {
		return
	}
	if st.expiry() != 0 {
		o.ctx.State.DeleteTimer(slot, state.Timer{Kind: state.ProcessingTime, Name: timerExpiry, Time: st.expiry()})
	}
	status(o.ctx.State.Mutable(slot, stateStatus, statusBytes)).setExpiry(first)
	o.ctx.State.SetTimer(slot, state.Timer{Kind: state.ProcessingTime, Name: timerExpiry, Time: first})
}

// expire drops the values of an address that have ended.
func (o *Operator) expire(slot state.Slot, clock int64) error {
	key, hash := o.ctx.State.Key(slot)
	to, err := functions.AddressOfKey(key)
	if err != nil {
		return err
	}
	a := &address{Address: to, key: slices.Clone(key), hash: hash}
	st := status(o.ctx.State.Mutable(slot, stateStatus, statusBytes))
	st.setExpiry(0)
	called := st.called()
	var gone []string
	for name, stored := range o.ctx.State.Scan(slot, stateValues, nil) {
		if isPart(name) {
			break
		}
		v, err := readValue(stored)
		if err != nil {
			return err
		}
		if s := o.spec(to.Type, string(name)); s != nil && ends(&s.Spec, v.written, called) <= clock {
			gone = append(gone, strings.Clone(string(name)))
		}
	}
	for _, name := range gone {
		o.deleteValue(slot, []byte(name))
	}
	o.watchExpiry(a, slot, status(o.ctx.State.Mutable(slot, stateStatus, statusBytes)))
	return nil
}

// specItems puts the declared states into a snapshot, type by type.
func (o *Operator) specItems() (items []snapshot.Item) {
	types := make([]string, 0, len(o.specs))
	for typ := range o.specs {
		types = append(types, typ)
	}
	slices.Sort(types)
	for _, typ := range types {
		specs := make([]wire.Spec, len(o.specs[typ]))
		for i := range o.specs[typ] {
			specs[i] = o.specs[typ][i].Spec
		}
		b, err := json.Marshal(specs)
		if err != nil {
			panic(fmt.Sprintf("remote: cannot encode state specs: %v", err))
		}
		items = append(items, snapshot.Item{Kind: itemSpecs, Key: typ, Data: [][]byte{b}})
	}
	return items
}

// restoreSpecs merges what all tasks had learnt.
func (o *Operator) restoreSpecs(items []snapshot.Item) error {
	for _, it := range items {
		if it.Kind != itemSpecs || len(it.Data) == 0 {
			continue
		}
		var specs []wire.Spec
		if err := json.Unmarshal(slices.Concat(it.Data...), &specs); err != nil {
			return fmt.Errorf("cannot decode the state declarations of %s: %w: %w", it.Key, ErrDamaged, err)
		}
		for _, s := range specs {
			if o.spec(it.Key, s.Name) == nil {
				o.specs[it.Key] = append(o.specs[it.Key], spec{Spec: s})
			}
		}
	}
	return nil
}
