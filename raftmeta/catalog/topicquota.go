package catalog

import "math"

// TopicBytes adds up the size limits of a namespace's topics. The quota applies to these limits instead of the stored
// bytes, because NATS enforces them for every writer.
func (s *State) TopicBytes(namespace string) (total int64) {
	for t := range s.Topics(namespace) {
		total += min(t.Retention.MaxBytes, math.MaxInt64-total)
	}
	return total
}

// reserve rejects a size limit of a topic that its namespace's quota does not cover. The topic's previous limit is was.
func (tx *txn) reserve(what, namespace string, was, size int64) error {
	n, ok := tx.Namespace(namespace)
	if !ok || n.Limits.TopicBytes == 0 {
		return nil
	}
	if size == 0 {
		return refuse(ErrLimit, "%s: namespace %s has a quota for topic storage, so the topic requires a size limit (--max-bytes)", what, namespace)
	}
	others := tx.TopicBytes(namespace) - was
	if wanted := others + min(size, math.MaxInt64-others); size > was && wanted > n.Limits.TopicBytes {
		return &LimitError{What: what, Namespace: namespace, Limit: "topic-bytes", Is: n.Limits.TopicBytes, Wanted: wanted, way: "delete a topic or lower its --max-bytes"}
	}
	return nil
}

// checkTopicsLimited rejects a new quota that an existing topic without a size limit would escape.
func (tx *txn) checkTopicsLimited(what, namespace string) error {
	for t := range tx.Topics(namespace) {
		if t.System == "" && t.Retention.MaxBytes == 0 {
			return refuse(ErrInUse, "%s: topic %s has no size limit; set one first with weir topic set %[2]s --max-bytes SIZE", what, t.Name)
		}
	}
	return nil
}
