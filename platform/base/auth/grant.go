package auth

import (
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/weirstream/weir/raftmeta/catalog"
)

// Action is what an application does with a named object. Its value completes "cannot ..." in messages.
type Action string

// The actions.
const (
	Publish Action = "publish to topic"
	Read    Action = "read view"
	Call    Action = "call function"
)

// Binding contains the JSON values of key columns, by column name.
type Binding map[string]json.RawMessage

// Grant is what a principal with the app role can do.
type Grant struct {
	Objects map[Action][]string
	// Binding and Expires are set only for a session token.
	Binding Binding
	Expires time.Time
}

// PrincipalOf returns the holder of a token.
func PrincipalOf(t *catalog.Token) Principal {
	p := Principal{ID: t.ID, Role: t.Role, Namespace: t.Namespace}
	if s := t.Scope; s != nil {
		p.Grant = &Grant{Objects: map[Action][]string{Publish: s.Publish, Read: s.Read, Call: s.Call}}
	}
	return p
}

// IsApplication reports whether the principal has an application token or a session token.
func (p Principal) IsApplication() bool { return p.Role == catalog.RoleApp }

// Binding returns the values that every row must have for the principal to read it, or nil.
func (p Principal) Binding() Binding {
	if p.Grant == nil {
		return nil
	}
	return p.Grant.Binding
}

// Permit returns an error unless the application's grant lists the object.
func (p Principal) Permit(action Action, name string) error {
	if p.Grant != nil && slices.Contains(p.Grant.Objects[action], name) {
		return nil
	}
	return p.OutOfScope(fmt.Sprintf("%s %.200q", action, name))
}

// OutOfScope returns the error for an operation that an application cannot perform.
func (p Principal) OutOfScope(operation string) error {
	if p.Binding() != nil {
		return &Refusal{ErrDenied, "this session token cannot " + operation, "a session token can only look up and subscribe to its own rows of its views"}
	}
	return &Refusal{ErrDenied, fmt.Sprintf("application token %s cannot %s", p.ID, operation),
		"an application token can only publish to its topics, look up and subscribe to its views, and call its functions; see: weir token list"}
}
