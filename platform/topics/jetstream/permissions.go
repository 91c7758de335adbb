package jetstream

// PublishSubjects returns the permissions that a plain NATS client requires to publish to a normalized topic. NATS applies
// the subject mapping of a sharded topic before it checks permissions.
func (t Topic) PublishSubjects() []string {
	if t.Sharded() {
		return []string{t.PublicSubject("*"), t.root() + "*.k.*"}
	}
	return []string{t.PublicSubject("*")}
}
