// Command users contains the stateful functions of a social network. The ID of each address is a user name.
package main

import (
	"crypto/subtle"
	"fmt"
	"strings"
	"unicode/utf8"

	weir "github.com/weirstream/weir/sdk/go"
)

const (
	maxCharacters = 280
	maxStrikes    = 3
)

type credentials struct {
	Hash string `json:"hash"`
}

type post struct {
	Author   string `json:"author"`
	ID       int64  `json:"id"`
	Body     string `json:"body"`
	PostedMs int64  `json:"posted_ms"`
}

type verdict struct {
	Error string `json:"error,omitempty"`
}

var (
	account  = weir.Stateful("social/account")
	password = weir.ValueOf[string](account, "password")

	moderator = weir.Stateful("social/moderator")
	strikes   = weir.ValueOf[int64](moderator, "strikes")
	lastID    = weir.ValueOf[int64](moderator, "last_id")
	posts     = weir.To(moderator, "social/posts", weir.AsJSON[post]())
)

func init() {
	weir.On(account, weir.AsJSON[credentials](), func(ctx *weir.Context, c *credentials) error {
		weir.Reply(ctx, weir.AsJSON[verdict](), signIn(ctx, c))
		return nil
	})
	weir.On(moderator, weir.AsJSON[post](), func(ctx *weir.Context, p *post) error {
		weir.Reply(ctx, weir.AsJSON[verdict](), moderate(ctx, p))
		return nil
	})
}

// signIn checks a password. The first sign-in with a name creates the account.
func signIn(ctx *weir.Context, c *credentials) verdict {
	stored := password.Edit(ctx)
	if *stored == "" {
		*stored = c.Hash
	}
	if subtle.ConstantTimeCompare([]byte(*stored), []byte(c.Hash)) == 0 {
		return verdict{"Wrong password."}
	}
	return verdict{}
}

// moderate publishes a post unless it is spam or its author is suspended.
func moderate(ctx *weir.Context, p *post) verdict {
	switch count := strikes.Edit(ctx); {
	case *count >= maxStrikes:
		return verdict{"Your account is suspended."}
	case strings.TrimSpace(p.Body) == "" || utf8.RuneCountInString(p.Body) > maxCharacters:
		return verdict{fmt.Sprintf("A post must have 1 to %d characters.", maxCharacters)}
	case strings.Contains(strings.ToLower(p.Body), "free money"):
		*count++
		return verdict{fmt.Sprintf("Rejected as spam (strike %d of %d).", *count, maxStrikes)}
	}
	id := lastID.Edit(ctx)
	*id++
	p.Author, p.ID = ctx.Self().ID, *id
	posts.Send(ctx, p.Author, *p)
	return verdict{}
}

func main() {}
