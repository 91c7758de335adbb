package syntax

import "strconv"

// match reads MATCH_RECOGNIZE ( … ) after a table.
func (p *parser) match(of Table) *Match {
	m := &Match{Of: of}
	p.expect("MATCH_RECOGNIZE", "(")
	if p.eat("PARTITION", "BY") {
		m.Partition = p.exprs()
	}
	if p.eat("ORDER", "BY") {
		m.Order = p.order()
	}
	if p.eat("MEASURES") {
		for {
			i := Item{Value: p.expr()}
			p.eat("AS")
			n := p.name("a measure")
			i.As = &n
			if m.Measures = append(m.Measures, i); !p.eat(",") {
				break
			}
		}
	}
	switch {
	case p.eat("ONE", "ROW", "PER", "MATCH"):
		m.Timeouts = p.eat("SHOW", "TIMEOUT", "MATCHES")
	case p.eat("ALL", "ROWS", "PER", "MATCH"):
		m.AllRows = true
	}
	if from := p.here().Span; p.eat("AFTER", "MATCH", "SKIP") {
		m.Skip = p.skipTo(from)
	}
	p.expect("PATTERN", "(")
	m.Pattern = p.patternChoices()
	if from := p.here().Span; p.eat("[", "^") {
		absent := p.name("a variable")
		if m.Absent = &absent; !p.eat("]") || !p.is(")") {
			panic(&Error{Span: from, Message: "[^…] must contain one variable and end the pattern"})
		}
	}
	p.expect(")")
	if p.eat("WITHIN") {
		m.Within = p.expr()
	}
	p.expect("DEFINE")
	for {
		d := Definition{Name: p.name("a variable")}
		p.expect("AS")
		d.Condition = p.expr()
		if m.Define = append(m.Define, d); !p.eat(",") {
			break
		}
	}
	p.expect(")")
	return m
}

func (p *parser) skipTo(from Span) *SkipTo {
	s := &SkipTo{}
	switch {
	case p.eat("PAST", "LAST", "ROW"):
		s.Where = "PAST LAST ROW"
	case p.eat("TO", "NEXT", "ROW"):
		s.Where = "TO NEXT ROW"
	default:
		p.expect("TO")
		s.Where = "TO LAST"
		if p.eat("FIRST") {
			s.Where = "TO FIRST"
		} else {
			p.eat("LAST")
		}
		s.Variable = p.name("a variable")
	}
	s.Span = from.to(p.last())
	return s
}

// patternChoices reads sequences that are separated by |. Several of them become one group.
func (p *parser) patternChoices() []PatternPart {
	defer p.deeper()()
	group := PatternPart{Span: p.here().Span, Least: 1, Most: 1}
	for {
		sequence := []PatternPart{p.patternPart()}
		for !p.is(")") && !p.is("|") && !p.is(",") && !p.is("-") && !p.is("[") {
			sequence = append(sequence, p.patternPart())
		}
		if group.Choices = append(group.Choices, sequence); !p.eat("|") {
			break
		}
	}
	if len(group.Choices) == 1 {
		return group.Choices[0]
	}
	return []PatternPart{group}
}

// patternPart reads a variable or a group, and its quantifier.
func (p *parser) patternPart() PatternPart {
	from := p.here().Span
	part := PatternPart{Least: 1, Most: 1}
	switch {
	case p.is("^") || p.is("$"):
		panic(&Error{Span: from, Message: "anchors are not supported in a pattern"})
	case p.eat("("):
		part.Choices = [][]PatternPart{p.patternChoices()}
		p.expect(")")
	case p.eat("{", "-"): // an exclusion, which has no effect with ONE ROW PER MATCH
		part.Choices = [][]PatternPart{p.patternChoices()}
		p.expect("-", "}")
	case p.eat("PERMUTE", "("):
		for part.Permute = true; len(part.Choices) == 0 || p.eat(","); {
			part.Choices = append(part.Choices, p.patternChoices())
		}
		p.expect(")")
	default:
		part.Name = p.name("a variable")
	}
	loop := true
	switch {
	case p.eat("*"):
		part.Least, part.Most = 0, 0
	case p.eat("+"):
		part.Least, part.Most = 1, 0
	case p.eat("?"):
		part.Least = 0
	case !p.ahead(1).is("-") && p.eat("{"):
		part.Least, part.Most = p.times()
		p.expect("}")
	default:
		loop = false
	}
	part.Reluctant = loop && p.eat("?")
	part.Span = from.to(p.last())
	return part
}

// times reads n, n,m or n, or ,m.
func (p *parser) times() (least, most int) {
	number := func() (int, bool) {
		n, err := strconv.Atoi(p.here().text)
		if err != nil {
			return 0, false
		}
		p.at++
		return n, true
	}
	least, given := number()
	if !p.eat(",") {
		if !given || least == 0 {
			panic(p.unexpected("a repetition count"))
		}
		return least, least
	}
	if most, given = number(); given && most < max(least, 1) {
		panic(p.unexpected("a positive upper bound that is not less than the lower bound"))
	}
	return least, most
}
