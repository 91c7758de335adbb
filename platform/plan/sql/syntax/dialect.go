package syntax

// Dialect is a variety of SQL. Both dialects share the lexer, the parser and the syntax tree.
//
// PostgreSQL's dialect also accepts Flink's syntax where the two do not conflict. Its own tokens are in lex_postgres.go, and
// its own productions in the files parse_postgres*.go. Its trees can contain what the binder rejects: Placeholder, Invalid,
// and the operators ILIKE, ~, ~*, ANY, ALL and COLLATE. The package sql/dialect replaces them.
type Dialect uint8

// The dialects.
const (
	Flink Dialect = iota
	PostgreSQL
)

// The strengths with which operators bind their operands, from the weakest. Flink gives all comparisons and predicates the
// strength of IS.
const (
	orStrength = iota + 1
	andStrength
	notStrength
	isStrength
	comparisonStrength
	patternStrength
	otherStrength
	sumStrength
	productStrength
	zoneStrength
	signStrength
)

// grammar contains the tables in which the dialects differ.
type grammar struct {
	symbols       []string       // the operators of more than one character, each before its prefixes
	strengths     map[string]int // of the operators that follow a value
	quote, quotes string         // the character that quotes a name, and its name in messages
}

var grammars = [...]grammar{
	Flink: {
		symbols: []string{"<=", ">=", "<>", "!=", "||", "::", "=>", "->>", "->"},
		strengths: strengths(map[int][]string{
			isStrength:      {"=", "<>", "!=", "<", "<=", ">", ">=", "IS", "IN", "BETWEEN", "LIKE", "SIMILAR", "NOT", "OVERLAPS"},
			productStrength: {"||"},
			zoneStrength:    {"->", "->>"}, // stronger than ||, which would otherwise extend the key
		}),
		quote: "`", quotes: "backquotes",
	},
	PostgreSQL: {
		symbols: []string{"<=", ">=", "<>", "!=", "||", "::", "=>", "->>", "->", "!~~*", "!~~", "!~*", "!~", "~~*", "~~", "~*"},
		strengths: strengths(map[int][]string{
			isStrength:         {"IS", "ISNULL", "NOTNULL"},
			comparisonStrength: {"=", "<>", "!=", "<", "<=", ">", ">="},
			patternStrength:    {"IN", "BETWEEN", "LIKE", "ILIKE", "SIMILAR", "NOT", "OVERLAPS"},
			otherStrength:      {"||", "~", "~*", "~~", "~~*", "!~", "!~*", "!~~", "!~~*", "OPERATOR", "->", "->>", "&"},
		}),
		quote: `"`, quotes: "double quotes",
	},
}

// flatStrengths replace the strengths of PostgreSQL's dialect in Source.Flat.
var flatStrengths = strengths(map[int][]string{
	isStrength: {
		"IS", "ISNULL", "NOTNULL", "=", "<>", "!=", "<", "<=", ">", ">=",
		"IN", "BETWEEN", "LIKE", "ILIKE", "SIMILAR", "NOT", "OVERLAPS", "~~", "~~*", "!~~", "!~~*",
	},
	otherStrength: {"||", "~", "~*", "!~", "!~*", "->", "->>", "&"},
})

// strengths returns the strengths of a dialect's own operators and of those that the dialects share.
func strengths(operators map[int][]string) map[string]int {
	out := map[string]int{"OR": orStrength, "AND": andStrength, "+": sumStrength, "-": sumStrength, "*": productStrength, "/": productStrength, "%": productStrength, "AT": zoneStrength}
	for strength, names := range operators {
		for _, name := range names {
			out[name] = strength
		}
	}
	return out
}

// spellings maps operators to their names in the syntax tree, where those differ.
var spellings = map[string]struct {
	name    string
	negated bool
}{
	"!=": {"<>", false}, "~~": {"LIKE", false}, "~~*": {"ILIKE", false},
	"!~~": {"LIKE", true}, "!~~*": {"ILIKE", true}, "!~": {"~", true}, "!~*": {"~*", true},
}
