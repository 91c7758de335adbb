package rpc

import (
	"context"
	"fmt"
	"time"

	"github.com/weirstream/weir/raftmeta/catalog"
)

const (
	tokenSoon   = 14 * 24 * time.Hour // the warning period before expiry, as for certificates
	tokenRecent = 24 * time.Hour      // how long an expired token is reported, to explain a missing worker
)

// CheckTokens warns about expiring worker tokens, because a worker exits when its token expires.
// Users' tokens expire routinely and are not reported.
func CheckTokens(view func() *catalog.State, clock func() time.Time) Check {
	return Check{Name: "tokens", Do: func(context.Context) ([]Finding, error) {
		var found []Finding
		now, count := clock(), 0
		for t := range view().Tokens() {
			if t.Role != catalog.RoleWorker || t.Revoked != 0 {
				continue
			}
			count++
			ends := time.UnixMicro(t.Expires)
			if t.Expires == 0 || ends.Sub(now) > tokenSoon || now.Sub(ends) > tokenRecent {
				continue
			}
			name := t.ID
			if t.Label != "" {
				name += " (" + t.Label + ")"
			}
			f := Finding{Warning, fmt.Sprintf("worker token %s expires at %s", name, ends.UTC().Format(time.RFC3339)),
				"create a new token with weir token create --role worker, restart the workers with it one at a time, then run weir token revoke " + t.ID}
			if !t.Live(now.UnixMicro()) {
				f.Severity, f.Text = Error, fmt.Sprintf("worker token %s expired at %s; the workers that used it have stopped", name, ends.UTC().Format(time.RFC3339))
			}
			if len(found) < maxFindingsShown {
				found = append(found, f)
			}
		}
		if len(found) == 0 {
			found = []Finding{{OK, plural(count, "worker token") + ", none about to expire", ""}}
		}
		return found, nil
	}}
}
