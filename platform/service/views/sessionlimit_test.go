package views

import (
	"context"
	"errors"
	"testing"

	"github.com/weirstream/weir/platform/base/auth"
	"github.com/weirstream/weir/raftmeta/catalog"
)

func TestOneSessionCannotTakeAllSubscriptions(t *testing.T) {
	s := New(Options{})
	as := func(reader string) context.Context {
		return auth.With(t.Context(), auth.Principal{ID: "app", Role: catalog.RoleApp, Grant: &auth.Grant{Binding: auth.Binding{"reader": []byte(reader)}}})
	}
	var leave func()
	var err error
	for range MaxSessionSubscribers {
		if leave, err = s.admitSession(as("1")); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := s.admitSession(as("1")); !errors.Is(err, catalog.ErrLimit) {
		t.Errorf("a subscription above the limit returned %v", err)
	}
	if _, err := s.admitSession(as("2")); err != nil {
		t.Errorf("another user: %v", err)
	}
	leave()
	if _, err := s.admitSession(as("1")); err != nil {
		t.Errorf("after a subscription has ended: %v", err)
	}
}
