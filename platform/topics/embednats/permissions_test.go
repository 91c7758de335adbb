package embednats

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
)

func TestEachMissingPermissionIsReported(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	var users []*server.User
	for without := range len(RequiredPermissions) + 1 { // the last user has them all
		rights := &server.Permissions{Publish: &server.SubjectPermission{}, Subscribe: &server.SubjectPermission{}}
		for i, p := range RequiredPermissions {
			switch {
			case i == without:
			case p.Subscribe:
				rights.Subscribe.Allow = append(rights.Subscribe.Allow, p.Pattern)
			default:
				rights.Publish.Allow = append(rights.Publish.Allow, p.Pattern)
			}
		}
		users = append(users, &server.User{Username: fmt.Sprint("user", without), Password: "secret", Permissions: rights})
	}
	address := outside(t, server.Options{Users: users})
	for i, user := range users {
		nc, err := ConnectExternal("nats://"+address, "test", Login{Text: user.Username + ":secret"}, nats.ErrorHandler(func(*nats.Conn, *nats.Subscription, error) {}))
		if err != nil {
			t.Fatal(err)
		}
		missing, err := MissingPermissions(ctx, nc, RequiredPermissions)
		nc.Close()
		if want := RequiredPermissions[i:min(i+1, len(RequiredPermissions))]; err != nil || fmt.Sprint(missing) != fmt.Sprint(want) {
			t.Errorf("got %v, %v, want %v", missing, err, want)
		}
	}
}
