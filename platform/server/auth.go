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

// security is the part of a controller that issues and checks tokens, decrypts secrets and writes the audit log.
type security struct {
	*node
	raft  *raftNode
	ring  *secrets.Ring
	audit *audit.Log
}

func (sec *security) open() (err error) {
	if sec.ring, err = secrets.OpenRing(sec.options.SecretsKeyFile, filepath.Join(sec.options.DataDir, secretsKeyFile)); err != nil {
		return err
	}
	if sec.audit, err = audit.Open(filepath.Join(sec.options.DataDir, auditFile), sec.options.Log.With("part", "audit")); err != nil {
		return err
	}
	sec.shutdown.add(stepAuditLog, sec.audit.Close)
	return nil
}

// gate returns nil with --auth off.
func (sec *security) gate() *rpc.Gate {
	if sec.options.Auth == auth.ModeOff {
		return nil
	}
	return rpc.NewGate(sec.raft.Node, sec.options.Clock, sec.log().With("part", "auth")).AdmitOwner(sec.localToken)
}

// keepAudit has gathered lines written now and then.
func (sec *security) keepAudit(ctx context.Context) {
	sec.tasks.Go(func() { sec.audit.Run(ctx) })
}

// firstToken makes an admin's token if there is none: without it nobody could make
// others. The file is written first, so that a crash between leaves a token that is
// good for nothing rather than one that nobody knows; the next start overwrites it.
func (sec *security) firstToken(ctx context.Context) error {
	if !sec.gated {
		return nil
	}
	now := time.Now().UnixMicro()
	for t := range sec.raft.View().Tokens() {
		if t.Role == catalog.RoleAdmin && t.Namespace == "" && t.Live(now) {
			return nil
		}
	}
	if sec.options.FirstTokens != "" {
		return sec.givenTokens(ctx, now)
	}
	t := auth.NewToken()
	file := filepath.Join(sec.options.DataDir, firstTokenFile)
	if err := writePrivate(file, []byte(t.Reveal()+"\n")); err != nil {
		return fmt.Errorf("cannot write the initial admin token: %w", err)
	}
	if _, err := sec.raft.Propose(ctx, &catalog.CreateToken{At: now, ID: t.ID, Role: catalog.RoleAdmin, Hash: t.Hash(), Label: "initial token, in " + firstTokenFile}); err != nil {
		return fmt.Errorf("cannot register the initial admin token: %w", err)
	}
	sec.log().Info("created an admin token because none existed", "file", file, "token", t.ID)
	return nil
}

// awaitCredentials waits until a controller can join as a worker. In a new cluster, a follower is ready before the leader has
// created the cluster's key and the initial tokens, of which the admin token is the last.
func (sec *security) awaitCredentials(ctx context.Context) {
	if !sec.gated {
		return
	}
	for update := range sec.raft.Watch(ctx, 0) {
		if sec.options.Token == "" && update.State.Settings.ExchangeKey != "" {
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
func (sec *security) givenTokens(ctx context.Context, now int64) error {
	text, err := os.ReadFile(sec.options.FirstTokens)
	if err != nil {
		return fmt.Errorf("cannot read the initial API tokens: %w", err)
	}
	var enter []*catalog.CreateToken
	for i, line := range strings.Split(strings.TrimSpace(string(text)), "\n") {
		role, token, _ := strings.Cut(strings.TrimSpace(line), " ")
		t, err := auth.ParseToken(strings.TrimSpace(token))
		if err != nil {
			return fmt.Errorf("line %d of %s: %w; expected ROLE TOKEN", i+1, sec.options.FirstTokens, err)
		}
		if _, there := sec.raft.View().Token(t.ID); !there {
			enter = append(enter, &catalog.CreateToken{At: now, ID: t.ID, Role: catalog.Role(role), Hash: t.Hash(), Label: "of " + filepath.Base(sec.options.FirstTokens)})
		}
	}
	isAdmin := func(c *catalog.CreateToken) bool { return c.Role == catalog.RoleAdmin }
	if !slices.ContainsFunc(enter, isAdmin) {
		return fmt.Errorf("%s must contain a new admin token (one that is not registered yet), because only an admin can create other tokens", sec.options.FirstTokens)
	}
	for _, last := range []bool{false, true} {
		for _, c := range enter {
			if isAdmin(c) != last {
				continue
			}
			if _, err := sec.raft.Propose(ctx, c); err != nil {
				return fmt.Errorf("cannot register an initial token: %w", err)
			}
		}
	}
	sec.log().Info("registered the initial tokens", "file", sec.options.FirstTokens, "tokens", len(enter))
	return nil
}

// writePrivate replaces a file that only the server's user may read, whole or not at all.
func writePrivate(file string, text []byte) error {
	return durable.Replace(file, bytes.NewReader(text), 0o600)
}
