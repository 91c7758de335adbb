package faker

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/base/lazyregexp"
	"github.com/weirstream/weir/platform/record/connector"
)

// draw is the state in which one value is generated.
type draw struct {
	*rand.Rand
	now  int64 // the time of the row, in microseconds
	text []byte
}

// producer appends random text to a draw.
type producer func(d *draw)

// maxNesting is the maximum depth of directives in the arguments of other directives.
const maxNesting = 8

func literal(text string) producer {
	return func(d *draw) { d.text = append(d.text, text...) }
}

func sequence(parts []producer) producer {
	return func(d *draw) {
		for _, p := range parts {
			p(d)
		}
	}
}

func oneOf(choices []producer) producer {
	return func(d *draw) { choices[d.IntN(len(choices))](d) }
}

// compile parses an expression: literal text with directives of the form #{Provider.method 'argument','argument'}.
func compile(expression string) (producer, error) { return compileNested(expression, 0) }

func compileNested(expression string, depth int) (producer, error) {
	if depth > maxNesting {
		return nil, fmt.Errorf("directives are nested more than %d levels deep", maxNesting)
	}
	var parts []producer
	for {
		before, rest, found := strings.Cut(expression, "#{")
		if parts = append(parts, literal(before)); !found {
			return sequence(parts), nil
		}
		name, args, rest, err := parseDirective(rest)
		if err != nil {
			return nil, err
		}
		p, err := directive(name, args, depth)
		if err != nil {
			return nil, fmt.Errorf("#{%s}: %w", name, err)
		}
		parts, expression = append(parts, p), rest
	}
}

// argumentEnd matches the quote that ends an argument. Other quotes are part of the argument.
var argumentEnd = lazyregexp.New(`'\s*(?:,\s*'|\})`)

// parseDirective parses the text after #{, and returns the text after the closing brace.
func parseDirective(s string) (name string, args []string, rest string, err error) {
	end := strings.IndexAny(s, "'}")
	if end < 0 {
		return "", nil, "", errors.New("a directive is missing its closing brace (})")
	}
	name, closed, rest := strings.TrimSpace(s[:end]), s[end] == '}', s[end+1:]
	for !closed {
		at := argumentEnd.FindStringIndex(rest)
		if at == nil {
			return "", nil, "", fmt.Errorf("#{%s}: expected arguments in single quotes, followed by }", name)
		}
		args, closed, rest = append(args, rest[:at[0]]), rest[at[1]-1] == '}', rest[at[1]:]
	}
	return name, args, rest, nil
}

// normalized returns the key of a directive, so that Name.firstName and name.first_name are the same.
func normalized(name string) string { return strings.ToLower(strings.ReplaceAll(name, "_", "")) }

func directive(name string, args []string, depth int) (producer, error) {
	key := normalized(name)
	if key == "options.option" {
		return compileChoices(args, depth)
	}
	if f := functions[key]; f != nil {
		return f(args)
	}
	// Datafaker also resolves the names of its word lists, most of which are plurals.
	for _, key := range []string{key, strings.TrimSuffix(key, "s")} {
		words, forms := wordLists()[key], templates[key]
		switch {
		case words == nil && forms == nil:
		case len(args) > 0:
			return nil, errors.New("this directive takes no arguments")
		case words != nil:
			return func(d *draw) { d.text = append(d.text, words[d.IntN(len(words))]...) }, nil
		default:
			return compileChoices(forms, 0)
		}
	}
	known := slices.Concat(slices.Collect(maps.Keys(functions)), slices.Collect(maps.Keys(templates)), slices.Collect(maps.Keys(wordLists())))
	slices.Sort(known)
	if near := connector.Nearest(key, known); near != "" {
		return nil, fmt.Errorf("unknown directive; did you mean #{%s}?", near)
	}
	return nil, errors.New("unknown directive; list the values instead, as in #{Options.option 'a','b'}")
}

func compileChoices(expressions []string, depth int) (producer, error) {
	if len(expressions) == 0 {
		return nil, errors.New("at least one argument is required")
	}
	choices := make([]producer, len(expressions))
	for i, e := range expressions {
		var err error
		if choices[i], err = compileNested(e, depth+1); err != nil {
			return nil, err
		}
	}
	return oneOf(choices), nil
}
