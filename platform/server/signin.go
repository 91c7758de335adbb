package server

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"time"

	"github.com/weirstream/weir/platform/base/auth"
	"github.com/weirstream/weir/platform/base/auth/audit"
	"github.com/weirstream/weir/platform/protocol/rpc"
	"github.com/weirstream/weir/platform/protocol/signin"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// signIn returns the handler for sign-ins through an identity provider, or nil if none is configured.
func (sec *security) signIn() (http.Handler, error) {
	if sec.options.SignIn.Issuer == "" {
		return nil, nil //nolint:nilnil // as the field of rpc.Deps has it
	}
	if !sec.gated {
		return nil, errors.New("--oidc-issuer requires authentication: start the server with --auth on")
	}
	return signin.New(sec.options.SignIn, signin.Deps{
		Issue: sec.issue, End: sec.endToken, Clock: sec.options.Clock, Log: sec.log().With("part", "sign-in"),
		Key: func() string { return sec.raft.View().Settings.ExchangeKey },
	})
}

// issue creates a token for a user who has signed in.
func (sec *security) issue(ctx context.Context, p signin.User, lasts time.Duration) (string, time.Time, error) {
	label := "signed in: " + strings.ToValidUTF8(p.Name, "")
	label = strings.ToValidUTF8(label[:min(len(label), catalog.MaxLabelBytes)], "")
	t, known, err := rpc.CreateToken(ctx, sec.raft.Node, catalog.CreateToken{Role: catalog.Role(p.Role), Namespace: p.Namespace, Label: label}, lasts)
	if err != nil {
		return "", time.Time{}, err
	}
	sec.audit.Write(audit.Entry{Time: sec.options.Clock(), Who: known.ID, Role: p.Role, Method: "sign in", Namespace: p.Namespace, Target: p.Name, Outcome: "ok"})
	return t.Reveal(), time.UnixMicro(known.Expires), nil
}

// endToken revokes the token that a caller presents.
func (sec *security) endToken(ctx context.Context, header string) error {
	p, err := auth.Identify(header, sec.raft.View().Token, sec.options.Clock())
	if err != nil {
		return err
	}
	_, err = sec.raft.Propose(ctx, &catalog.RevokeToken{At: sec.options.Clock().UnixMicro(), ID: p.ID})
	return err
}
