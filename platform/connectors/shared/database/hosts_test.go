package database

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/record/connector"
)

func TestAConnectionFindsThePrimaryAmongTheHostsAndRemembersIt(t *testing.T) {
	u := URL{Example: "postgres://db:5432/shop"}
	spec := connector.Spec{Fields: u.Fields()}
	v, err := spec.Read([]byte(`{"url": "postgres://weir@a,[::1]:2,c:3/shop?sslmode=verify-full"}`))
	if err != nil {
		t.Fatal(err)
	}
	s, err := u.Read(spec, v)
	if err != nil || s.Address() != "a:5432,[::1]:2,c:3" || s.Database != "shop" || s.User != "weir" {
		t.Fatalf("got %+v, %v", s, err)
	}
	for _, c := range []struct{ primary, tried string }{{"c", "a ::1 c"}, {"c", "c"}, {"", "c a ::1"}, {"a", "c a"}} {
		var tried []string
		_, err := Connect(t.Context(), &s, func(one Server) (bool, error) {
			tried = append(tried, one.TLS.ServerName)
			return true, one.CheckRole(one.Host != c.primary)
		})
		if strings.Join(tried, " ") != c.tried || (err != nil) != (c.primary == "") || errors.Is(err, connector.ErrPermanent) {
			t.Errorf("with the primary %q, tried %q and got %v", c.primary, tried, err)
		}
	}
}

func FuzzQualify(f *testing.F) {
	f.Add(`a."b`, `""`)
	f.Fuzz(func(t *testing.T, schema, table string) {
		if parts, err := Qualify(schema, table).Parts(); schema != "" && table != "" && !strings.ContainsRune(schema+table, 0) && !slices.Equal(parts, []string{schema, table}) {
			t.Errorf("got %q, %v", parts, err)
		}
	})
}
