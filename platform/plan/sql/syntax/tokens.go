package syntax

import "slices"

// Token is a token of a Source.
type Token struct {
	Span
	// Text is the token without its quotes.
	Text string
	// Keyword is a symbol, or an unquoted word in uppercase. It is empty for other tokens.
	Keyword string
	// IsName is set for a word, whether it is quoted or not.
	IsName bool
	// Closing is the index of the token that closes an opening bracket, and 0 for other tokens.
	Closing int
}

// Is reports whether the token is one of the keywords or symbols.
func (t Token) Is(keywords ...string) bool { return slices.Contains(keywords, t.Keyword) }

// IsSymbol reports whether the token is an operator or a punctuation mark.
func (t Token) IsSymbol() bool { return t.Keyword != "" && !t.IsName }

// Tokens returns the tokens of the statement.
func (s *Source) Tokens() []Token {
	p, out := s.parser(), make([]Token, len(s.tokens)-1)
	for i := range out {
		t := &s.tokens[i]
		out[i] = Token{Span: t.Span, Text: t.text, Keyword: t.upper, IsName: t.kind == word || t.kind == quoted}
		if t.kind == symbol || t.kind == broken {
			out[i].Keyword = t.text
		}
		if t.is("(") || t.is("[") {
			out[i].Closing = p.closing(i)
		}
	}
	return out
}

// TypeAt reads the type of a cast that starts at a token, and returns the index of the token after it. That index is 0 if
// the type is invalid.
func (s *Source) TypeAt(token int) (t Type, next int) {
	p := s.parser()
	p.at = min(token, len(s.tokens)-1)
	t, err := guarded(p, p.castType)
	if err != nil {
		return t, 0
	}
	return t, p.at
}

// SameTokens reports whether two scripts differ only in white space and comments.
func SameTokens(a, b string) bool {
	return slices.EqualFunc(lex(a, Flink), lex(b, Flink), func(x, y token) bool { return x.kind == y.kind && x.text == y.text })
}
