package signin

import (
	"net/http"
	"testing"

	"github.com/weirstream/weir/platform/protocol/signin/signintest"
	"github.com/weirstream/weir/raftmeta/catalog"
)

func TestGroupsAreReadFromUserInfoIfTheTokenHasNone(t *testing.T) {
	for name, c := range map[string]struct {
		token, userInfo map[string]any
		want            catalog.Role
	}{
		"only in UserInfo":      {nil, map[string]any{"sub": "1", "groups": []string{"platform"}}, catalog.RoleAdmin},
		"the token comes first": {map[string]any{"groups": []string{"others"}}, map[string]any{"sub": "1", "groups": []string{"platform"}}, catalog.RoleRead},
		"another subject":       {nil, map[string]any{"sub": "2", "groups": []string{"platform"}}, catalog.RoleRead},
		"UserInfo unavailable":  {nil, nil, catalog.RoleRead},
	} {
		provider := signintest.New(t, c.token)
		provider.UserInfo = c.userInfo
		w := newWeir(t, provider, "platform=admin", "*=read")
		if response, text := open(t, browser(t), w.URL+"/login"); response.StatusCode != http.StatusOK || len(w.given) != 1 || w.given[0].Role != string(c.want) {
			t.Errorf("%s: got %v, want role %s\n%s", name, w.given, c.want, text)
		}
	}
}
