package databasetest

import (
	"errors"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/record/connector"
)

// Replica is a table that is maintained from changes. Its key is the first column.
type Replica map[string]string

// unconfirmed precedes a row from a mark until a snapshot repeats it.
const unconfirmed = "?"

// Await applies the changes of f until the replica has exactly the given rows.
func (r Replica) Await(f *Follower, want ...string) {
	f.t.Helper()
	want = Sorted(want)
	for got := slices.Sorted(maps.Values(r)); !slices.Equal(got, want); got = slices.Sorted(maps.Values(r)) {
		f.t.Logf("the replica has %q, waiting for %q", got, want)
		r.apply(f.Changes())
	}
}

// CatchUp applies the changes of f until it reports that none are waiting.
func (r Replica) CatchUp(f *Follower) {
	f.t.Helper()
	for !f.Last.Drained {
		r.apply(f.Changes())
	}
}

func (r Replica) apply(changes []string) {
	for _, c := range changes {
		switch key, _, _ := strings.Cut(c[1:], ","); c[0] {
		case 'M':
			for key, row := range r {
				r[key] = unconfirmed + strings.TrimPrefix(row, unconfirmed)
			}
		case 'S':
			maps.DeleteFunc(r, func(_, row string) bool { return strings.HasPrefix(row, unconfirmed) })
		case '-':
			delete(r, key)
		default:
			r[key] = c[1:]
		}
	}
}

// Fails reads f until it fails, and checks that the error is permanent and contains want.
func (f *Follower) Fails(want string) {
	f.t.Helper()
	for {
		fetch, err := f.Next(f.Ctx)
		if err != nil {
			Permanent(f.t, err, want)
			return
		}
		Lines(fetch.Batch)
	}
}

// Permanent checks that err is permanent and contains want.
func Permanent(t testing.TB, err error, want string) {
	t.Helper()
	if !errors.Is(err, connector.ErrPermanent) || !strings.Contains(err.Error(), want) {
		t.Errorf("got error %v, want a permanent one with %q", err, want)
	}
}
