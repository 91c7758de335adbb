package server

import (
	"time"

	"github.com/weirstream/weir/platform/base/auth"
	"github.com/weirstream/weir/platform/service/topics"
	"github.com/weirstream/weir/platform/topics/embednats"
	"github.com/weirstream/weir/platform/topics/jetstream"
	"github.com/weirstream/weir/raftmeta/catalog"
)

func (b *broker) authorizeNATS(token string) *embednats.Grant {
	if auth.ShowsKey(auth.Bearer(token), b.localToken) {
		return fullNATSGrant(auth.Loopback)
	}
	return natsGrant(b.raft.View(), token, b.options.Clock())
}

func fullNATSGrant(user string) *embednats.Grant {
	return &embednats.Grant{User: user, Publish: []string{">"}, Subscribe: []string{">"}}
}

// natsGrant returns the NATS permissions of a token, or nil if it is not valid. It lists each topic, because a namespace is
// only a part of a subject token, which no wildcard can match.
func natsGrant(view *catalog.State, token string, now time.Time) *embednats.Grant {
	p, err := auth.Identify(auth.Bearer(token), view.Token, now)
	if err != nil {
		return nil
	}
	g := fullNATSGrant(p.ID)
	if t, _ := view.Token(p.ID); t.Expires != 0 {
		g.Expires = time.UnixMicro(t.Expires)
	}
	if p.Role == catalog.RoleWorker || p.Role == catalog.RoleAdmin && p.Namespace == "" {
		return g
	}
	g.Namespace = p.Namespace
	g.Inbox = "_INBOX." + p.ID + "." // other inboxes receive the records of all namespaces
	g.Publish, g.Subscribe = nil, []string{g.Inbox + ">"}
	if p.Role == catalog.RoleRead {
		g.ConsumerOwner = p.ID
	}
	writes := p.Role == catalog.RoleDeploy || p.Role == catalog.RoleAdmin
	for t := range view.Topics(p.Namespace) {
		if t.System != "" {
			continue
		}
		topic := topics.Convert(t).Normalize()
		if writes || p.IsApplication() && p.Permit(auth.Publish, t.Name) == nil {
			g.Publish = append(g.Publish, topic.PublishSubjects()...)
		}
		if writes || p.Role == catalog.RoleRead {
			g.Publish = append(g.Publish, consumerSubjects(topic)...)
		}
	}
	return g
}

// consumerSubjects returns the requests that read a topic.
func consumerSubjects(t jetstream.Topic) (subjects []string) {
	for _, shard := range t.Shards() {
		for _, call := range []string{"STREAM.INFO.", "STREAM.MSG.GET.", "CONSUMER.CREATE."} {
			subjects = append(subjects, "$JS.API."+call+shard.Stream)
		}
		for _, call := range []string{
			"API.CONSUMER.CREATE.", "API.CONSUMER.DURABLE.CREATE.", "API.CONSUMER.INFO.", "API.CONSUMER.DELETE.", "API.CONSUMER.MSG.NEXT.",
			"ACK.", "FC.", "ACK._.*.", "FC._.*.", // the longer forms contain a domain and an account
		} {
			subjects = append(subjects, "$JS."+call+shard.Stream+".>")
		}
	}
	return subjects
}
