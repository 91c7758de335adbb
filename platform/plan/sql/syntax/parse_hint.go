package syntax

// joinHints select a join strategy. Weir has only one, and they do not change results.
var joinHints = map[string]bool{"BROADCAST": true, "SHUFFLE_HASH": true, "SHUFFLE_MERGE": true, "NEST_LOOP": true, "MULTI_JOIN": true, "LOOKUP": true}

// hints reads the hints after SELECT, if there are any.
func (p *parser) hints(s *Select) {
	if !p.eat("/*+") {
		return
	}
	for !p.eat("*/") {
		t := p.here()
		switch {
		case t.is("STATE_TTL"):
			p.at++
			s.Lifetimes = append(s.Lifetimes, p.options()...)
		case joinHints[t.upper]:
			p.at++
			p.expect("(")
			for !p.eat(")") {
				if p.here().kind == atEnd {
					panic(p.unexpected(")"))
				}
				if option := p.advance(); t.is("LOOKUP") && option.text == "retry-predicate" {
					s.LookupRetry = &Name{option.Span, option.text}
				}
			}
		default:
			panic(&Error{Span: t.Span, Message: "unknown hint " + clip(t.text) + " after SELECT", Hint: "only a hint such as STATE_TTL('table' = '1 d') is allowed here; put an OPTIONS hint after a table name"})
		}
		p.eat(",")
	}
}

// hint reads the options of a table in a hint, if there is one.
func (p *parser) hint() []Option {
	if !p.eat("/*+") {
		return nil
	}
	if !p.is("OPTIONS") {
		panic(p.unexpected("OPTIONS, the only supported table hint"))
	}
	p.at++
	all := p.options()
	p.expect("*/")
	return all
}

// options reads ('name' = 'value', …).
func (p *parser) options() []Option {
	var all []Option
	p.expect("(")
	for {
		if all = append(all, p.option()); !p.eat(",") {
			break
		}
	}
	p.expect(")")
	if p.optionLists == nil {
		p.optionLists = map[int][]Option{}
	}
	p.optionLists[all[0].From] = all
	return all
}
