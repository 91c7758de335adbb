package auth

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/raftmeta/catalog"
)

var sessionEnd = time.Unix(2000, 0)

func signedSession(t testing.TB, user string) (header string, find Lookup) {
	parent := &catalog.Token{ID: "a", Role: catalog.RoleApp, Hash: catalog.Digest{1}, Scope: &catalog.TokenScope{Read: []string{"v"}}}
	text, err := (&Session{Binding: Binding{"user": []byte(user)}, Expires: sessionEnd}).Sign(parent, "key")
	if err != nil {
		t.Fatal(err)
	}
	return Bearer(text), func(id string) (*catalog.Token, bool) { return parent, id == parent.ID }
}

func TestASessionIsValidInOneClusterUntilItExpires(t *testing.T) {
	header, find := signedSession(t, "9007199254740993")
	earlier := sessionEnd.Add(-1)
	if p, err := IdentifyWithSessions(header, find, "key", earlier); err != nil || string(p.Binding()["user"]) != "9007199254740993" {
		t.Errorf("got %+v, %v", p, err)
	}
	var errs [3]error
	_, errs[0] = IdentifyWithSessions(header, find, "key", sessionEnd)
	_, errs[1] = IdentifyWithSessions(header, find, "other", earlier)
	_, errs[2] = Identify(header, find, earlier) // as in older processes
	for i, err := range errs {
		if !errors.Is(err, ErrUnauthenticated) {
			t.Errorf("case %d: %v", i, err)
		}
	}
}

func FuzzAModifiedSessionGrantsNothingElse(f *testing.F) {
	own, find := signedSession(f, "1")
	other, _ := signedSession(f, "2")
	unsigned := other[:strings.LastIndex(other, ".")]
	f.Add(own)
	f.Add(unsigned + ".")
	f.Add(unsigned + own[strings.LastIndex(own, "."):])
	f.Fuzz(func(t *testing.T, header string) {
		if p, err := IdentifyWithSessions(header, find, "key", sessionEnd.Add(-1)); err == nil && string(p.Binding()["user"]) != "1" {
			t.Errorf("%q grants %+v", header, p.Grant)
		}
	})
}
