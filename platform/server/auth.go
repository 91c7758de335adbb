package server

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/weirstream/weir/platform/base/auth"
	"github.com/weirstream/weir/platform/base/auth/audit"
	"github.com/weirstream/weir/platform/base/auth/localuser"
	"github.com/weirstream/weir/platform/base/auth/secrets"
	"github.com/weirstream/weir/platform/base/durable"
	"github.com/weirstream/weir/platform/protocol/rpc"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// Files in the data folder.
const (
	firstTokenFile = "admin.token" // of a server that asks for tokens
	secretsKeyFile = "secrets.key" // of a controller to which none was named
	auditFile      = "audit.log"
)

// gate returns nil with --auth off.
func (s *process) gate() *rpc.Gate {
	if s.options.Auth == auth.ModeOff {
		return nil
	}
	return rpc.NewGate(s.node, s.options.Clock, s.log().With("part", "auth")).AdmitOwner(s.localToken)
}

func (s *process) guard() rpc.Guard {
	return rpc.Guard{Mode: s.options.Auth, Advertised: bracketIPv6(s.options.Advertise), LocalToken: s.localToken, VerifiesTokens: s.node != nil && s.options.Auth != auth.ModeOff}
}

// createLocalToken replaces the local token of the address that this process listens on. Only a process without --auth
// has one.
func (s *process) createLocalToken() error {
	if s.options.Auth != auth.ModeAuto {
		localuser.RemoveToken(s.listener.Addr())
		return nil
	}
	s.localToken = localuser.NewToken()
	err := localuser.WriteToken(s.listener.Addr(), s.localToken)
	if err != nil && !localuser.NamesPeers {
		return fmt.Errorf("cannot write the local token: %w", err)
	}
	if err != nil {
		s.log().Debug("cannot write the local token, which the programs of this user do not need", "error", err)
	}
	return nil
}

// openSecurity opens what a controller has of its own: the key of secrets, the audit log.
func (s *process) openSecurity() (err error) {
	if !s.options.has(RoleController) {
		return nil
	}
	if s.ring, err = secrets.OpenRing(s.options.SecretsKeyFile, filepath.Join(s.options.DataDir, secretsKeyFile)); err != nil {
		return err
	}
	s.audit, err = audit.Open(filepath.Join(s.options.DataDir, auditFile), s.options.Log.With("part", "audit"))
	return err
}

// keepAudit has gathered lines written now and then.
func (s *process) keepAudit(ctx context.Context) {
	if s.audit != nil {
		s.tasks.Go(func() { s.audit.Run(ctx) })
	}
}

// firstToken makes an admin's token if there is none: without it nobody could make
// others. The file is written first, so that a crash between leaves a token that is
// good for nothing rather than one that nobody knows; the next start overwrites it.
func (s *process) firstToken(ctx context.Context) error {
	if !s.gated {
		return nil
	}
	now := time.Now().UnixMicro()
	for t := range s.node.View().Tokens() {
		if t.Role == catalog.RoleAdmin && t.Namespace == "" && t.Live(now) {
			return nil
		}
	}
	if s.options.FirstTokens != "" {
		return s.givenTokens(ctx, now)
	}
	t := auth.NewToken()
	file := filepath.Join(s.options.DataDir, firstTokenFile)
	if err := writePrivate(file, []byte(t.Reveal()+"\n")); err != nil {
		return fmt.Errorf("cannot write the initial admin token: %w", err)
	}
	if _, err := s.node.Propose(ctx, &catalog.CreateToken{At: now, ID: t.ID, Role: catalog.RoleAdmin, Hash: t.Hash(), Label: "initial token, in " + firstTokenFile}); err != nil {
		return fmt.Errorf("cannot register the initial admin token: %w", err)
	}
	s.log().Info("created an admin token because none existed", "file", file, "token", t.ID)
	return nil
}

// awaitCredentials waits until a controller can join as a worker. In a new cluster, a follower is ready before the leader has
// created the cluster's key and the initial tokens, of which the admin token is the last.
func (s *process) awaitCredentials(ctx context.Context) {
	if !s.gated || s.node == nil {
		return
	}
	for update := range s.node.Watch(ctx, 0) {
		if s.options.Token == "" && update.State.Settings.ExchangeKey != "" {
			return
		}
		for t := range update.State.Tokens() {
			if t.Role == catalog.RoleAdmin {
				return
			}
		}
	}
}

// givenTokens enters those that somebody else made, who can then hand them to the other processes before the first one
// runs. Lines are ROLE TOKEN. The admin's comes last: as long as there is none, all are entered again.
func (s *process) givenTokens(ctx context.Context, now int64) error {
	text, err := os.ReadFile(s.options.FirstTokens)
	if err != nil {
		return fmt.Errorf("cannot read the initial API tokens: %w", err)
	}
	var enter []*catalog.CreateToken
	for i, line := range strings.Split(strings.TrimSpace(string(text)), "\n") {
		role, token, _ := strings.Cut(strings.TrimSpace(line), " ")
		t, err := auth.ParseToken(strings.TrimSpace(token))
		if err != nil {
			return fmt.Errorf("line %d of %s: %w; expected ROLE TOKEN", i+1, s.options.FirstTokens, err)
		}
		if _, there := s.node.View().Token(t.ID); !there {
			enter = append(enter, &catalog.CreateToken{At: now, ID: t.ID, Role: catalog.Role(role), Hash: t.Hash(), Label: "of " + filepath.Base(s.options.FirstTokens)})
		}
	}
	isAdmin := func(c *catalog.CreateToken) bool { return c.Role == catalog.RoleAdmin }
	if !slices.ContainsFunc(enter, isAdmin) {
		return fmt.Errorf("%s must contain a new admin token (one that is not registered yet), because only an admin can create other tokens", s.options.FirstTokens)
	}
	for _, last := range []bool{false, true} {
		for _, c := range enter {
			if isAdmin(c) != last {
				continue
			}
			if _, err := s.node.Propose(ctx, c); err != nil {
				return fmt.Errorf("cannot register an initial token: %w", err)
			}
		}
	}
	s.log().Info("registered the initial tokens", "file", s.options.FirstTokens, "tokens", len(enter))
	return nil
}

// writePrivate replaces a file that only the server's user may read, whole or not at all.
func writePrivate(file string, text []byte) error {
	return durable.Replace(file, bytes.NewReader(text), 0o600)
}
