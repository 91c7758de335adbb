package catalog

import "strings"

// diff calls yield for each key with a prefix whose value differs between two trees, until yield returns false. The value of
// a missing key is zero. It skips the subtrees that both trees share.
func diff[V comparable](a, b *node[V], prefix string, yield func(key string, before, after V) bool) bool {
	var zero V
	for {
		switch a, b = a.first(prefix), b.first(prefix); {
		case a == b:
			return true
		case a == nil:
			return diff(nil, b.left, prefix, yield) && yield(b.key, zero, b.value) && diff(nil, b.right, prefix, yield)
		case b == nil:
			return diff(a.left, nil, prefix, yield) && yield(a.key, a.value, zero) && diff(a.right, nil, prefix, yield)
		case a.key == b.key:
			return diff(a.left, b.left, prefix, yield) && (a.value == b.value || yield(a.key, a.value, b.value)) && diff(a.right, b.right, prefix, yield)
		case above(a, b): // if the other tree contained the key, it would be the root there too
			if !yield(a.key, a.value, zero) {
				return false
			}
			a = merge(a.left, a.right)
		default:
			if !yield(b.key, zero, b.value) {
				return false
			}
			b = merge(b.left, b.right)
		}
	}
}

// first returns the topmost node whose key has a prefix, or nil. All other such nodes are below it.
func (n *node[V]) first(prefix string) *node[V] {
	for n != nil && !strings.HasPrefix(n.key, prefix) {
		if n.key < prefix {
			n = n.right
		} else {
			n = n.left
		}
	}
	return n
}
