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
func (s *process) signIn() (http.Handler, error) {
	if s.options.SignIn.Issuer == "" {
		return nil, nil //nolint:nilnil // as the field of rpc.Deps has it
	}
	if !s.gated {
		return nil, errors.New("--oidc-issuer requires authentication: start the server with --auth on")
	}
	return signin.New(s.options.SignIn, signin.Deps{
		Issue: s.issue, End: s.endToken, Clock: s.options.Clock, Log: s.log().With("part", "sign-in"),
		Key: func() string { return s.node.View().Settings.ExchangeKey },
	})
}

// issue creates a token for a user who has signed in.
func (s *process) issue(ctx context.Context, p signin.User, lasts time.Duration) (string, time.Time, error) {
	label := "signed in: " + strings.ToValidUTF8(p.Name, "")
	label = strings.ToValidUTF8(label[:min(len(label), catalog.MaxLabelBytes)], "")
	t, known, err := rpc.CreateToken(ctx, s.node, catalog.CreateToken{Role: catalog.Role(p.Role), Namespace: p.Namespace, Label: label}, lasts)
	if err != nil {
		return "", time.Time{}, err
	}
	s.audit.Write(audit.Entry{Time: s.options.Clock(), Who: known.ID, Role: p.Role, Method: "sign in", Namespace: p.Namespace, Target: p.Name, Outcome: "ok"})
	return t.Reveal(), time.UnixMicro(known.Expires), nil
}

// endToken revokes the token that a caller presents.
func (s *process) endToken(ctx context.Context, header string) error {
	p, err := auth.Identify(header, s.node.View().Token, s.options.Clock())
	if err != nil {
		return err
	}
	_, err = s.node.Propose(ctx, &catalog.RevokeToken{At: s.options.Clock().UnixMicro(), ID: p.ID})
	return err
}
