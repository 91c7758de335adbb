package kubernetes

import (
	"cmp"
	"fmt"
	"strings"
)

const (
	anyNamespace     = "*"
	defaultNamespace = "default"
)

// Namespaces maps Kubernetes namespaces to the Weir namespace that their resources deploy to. The key "*" stands for all
// other Kubernetes namespaces, and the value "*" lets each resource choose. An empty map is the same as *=*.
type Namespaces map[string]string

// ParseNamespaces parses a list of KUBERNETES=WEIR pairs.
func ParseNamespaces(pairs []string) (Namespaces, error) {
	n := Namespaces{}
	for _, pair := range pairs {
		from, to, _ := strings.Cut(pair, "=")
		if from == "" || to == "" {
			return nil, fmt.Errorf("invalid namespace mapping %q: expected KUBERNETES=WEIR", pair)
		}
		if _, twice := n[from]; twice {
			return nil, fmt.Errorf("namespace %s is mapped twice", from)
		}
		n[from] = to
	}
	return n, nil
}

// mapped returns the value for a Kubernetes namespace, or an empty string if the namespace is not managed.
func (n Namespaces) mapped(kubernetes string) string {
	if len(n) == 0 {
		return anyNamespace
	}
	return cmp.Or(n[kubernetes], n[anyNamespace])
}

// resolve returns the Weir namespace of a resource. The API server fills in "default", so that value means unset.
func (n Namespaces) resolve(kubernetes, requested string) (string, error) {
	switch to := n.mapped(kubernetes); {
	case to == "":
		return "", rejection("Kubernetes namespace %s is not mapped to a Weir namespace; add it to the chart's pipelines.namespaces", kubernetes)
	case to == anyNamespace:
		return requested, nil
	case requested != to && requested != defaultNamespace:
		return "", rejection("resources in Kubernetes namespace %s can only use Weir namespace %s, but this one specifies %s", kubernetes, to, requested)
	default:
		return to, nil
	}
}
