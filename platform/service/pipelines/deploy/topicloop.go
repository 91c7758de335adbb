package deploy

import (
	"regexp"

	"github.com/weirstream/weir/platform/plan/lineage"
)

// warnAboutTopicLoops warns if the topic pattern of a Kafka source matches a topic to which its rows are written.
func (p *planned) warnAboutTopicLoops() {
	for _, r := range resultsOf(p.Graph) {
		to := lineage.ConnectorOf(r.Operator)
		topic, _ := to.Options["topic"].(string)
		for _, u := range r.upstream {
			from := lineage.ConnectorOf(u)
			pattern, _ := from.Options["topic_pattern"].(string)
			if pattern == "" || from.Kind != to.Kind || from.Address() != to.Address() {
				continue
			}
			if matches, _ := regexp.MatchString("^(?:"+pattern+")$", topic); matches { // the planner has validated the pattern
				p.warn("narrow the pattern, or write to another topic",
					"%s writes to topic %s, which matches the source's topic pattern %q, so the pipeline reads its own output", r.name, topic, pattern)
			}
		}
	}
}
