package syntax

import (
	"strings"
)

// FreshnessOption is the option of a materialized view into which the FRESHNESS clause of a materialized table is parsed.
const FreshnessOption = "freshness"

var freshnessUnits = map[string]string{"SECOND": "s", "MINUTE": "min", "HOUR": "h", "DAY": "d"}

// freshness reads [FRESHNESS = INTERVAL 'n' unit] [REFRESH_MODE = CONTINUOUS | FULL].
func (p *parser) freshness() (options []Option) {
	if from := p.here().Span; p.eat("FRESHNESS") {
		p.expect("=", "INTERVAL")
		amount, unit := p.here(), freshnessUnits[strings.TrimSuffix(p.ahead(1).upper, "S")]
		if amount.kind != text || unit == "" {
			panic(p.unexpected("a number in single quotes, and SECOND, MINUTE, HOUR or DAY"))
		}
		p.at += 2
		options = []Option{{from.to(p.last()), FreshnessOption, amount.text + " " + unit}}
	}
	if p.eat("REFRESH_MODE") {
		if p.expect("="); p.eat("CONTINUOUS") {
			return nil
		}
		p.expect("FULL")
	}
	return options
}
