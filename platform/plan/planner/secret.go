package planner

import (
	"maps"
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/base/auth/secrets"
	"github.com/weirstream/weir/platform/plan/pipelinespec"
)

// qualify names secrets with their namespace, so that a graph needs no context.
// What cannot be qualified stays, and is a problem of checkSecrets.
func (l *logical) qualify(options map[string]any) map[string]any {
	for name, v := range options {
		if text, ok := v.(string); ok && secrets.HasRef(text) {
			if qualified, _, err := secrets.Qualify(text, l.namespace()); err == nil {
				options[name] = qualified
			}
		}
	}
	return options
}

// checkSecrets holds what options refer to against the secrets that there are, and
// keeps them out of options whose values show.
func (l *logical) checkSecrets(at optionsAt, options map[string]any) {
	for _, name := range slices.Sorted(maps.Keys(options)) {
		text, ok := options[name].(string)
		f, _ := at.spec.Field(name)
		pos := at.option(name)
		if ok && !secrets.HasRef(text) && f != nil && f.IsSecret(text) {
			l.problem(pos, "store the value with weir secret set NAME, and use ${secret:NAME}", "option %q is a secret and must not be stored in the pipeline file", name)
		}
		if !ok || !secrets.HasRef(text) {
			continue
		}
		if f != nil && f.Public {
			l.problem(pos, "use a literal value, or move the secret to another option", "option %q cannot reference a secret because its value is visible in stored source positions and in status output", name)
			continue
		}
		_, err := secrets.Expand(text, func(namespace, secret string) (string, error) {
			if namespace == l.namespace() && !l.world.HasSecret(secret) {
				l.problem(pos, "create it with: weir secret set "+secret, "secret %q not found", secret)
			}
			return "", nil
		})
		if err != nil || !qualified(text, l.namespace()) {
			_, _, err := secrets.Qualify(text, l.namespace())
			l.problem(pos, "", "option %q: %v", name, err)
		}
	}
}

// qualified tells whether all references of a text are in one namespace, as qualify leaves them.
func qualified(text, namespace string) bool {
	return strings.Count(text, "${secret:") == strings.Count(text, "${secret:"+namespace+"/")
}

// checkFunctionSecrets validates the references in a function's configuration. They stay unqualified in the job graph.
func (l *logical) checkFunctionSecrets(pos pipelinespec.Pos, config []byte) {
	_, names, err := secrets.Qualify(string(config), l.namespace())
	if err != nil {
		l.problem(pos, "", "config: %v", err)
	}
	for _, name := range names {
		if !l.world.HasSecret(name) {
			l.problem(pos, "create it with: weir secret set "+name, "secret %q not found", name)
		}
	}
}
