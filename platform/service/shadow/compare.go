package shadow

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/engine/operator/support/answerlog"
	"github.com/weirstream/weir/platform/service/workerjob"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// Limits of a report. A preview can also send all rows; see sendRows.
const (
	MaxKeys       = 1000 // differing keys per output
	MaxRowsPerKey = 3    // of each version
	MaxTextBytes  = 512  // of a key, a row or a call
	MaxTargets    = 100  // of unanswered calls
)

// comparison writes the report of a run.
type comparison struct {
	execution *workerjob.Execution
	request   *weirv1.StartShadowRunRequest
	report    *weirv1.ShadowRun
	// storedOnly is set in a preview, which has no input after the fork.
	storedOnly bool

	newCalls, unrecordedCalls uint64
	outputsCompared
}

// outputsCompared is what addOutputs has found.
type outputsCompared struct {
	keys, differingKeys uint64
	reshaped            bool // an output or a column was added or removed
	skipped             bool // an output was not compared
	requiresInput       bool // an output contains only the rows that follow the fork
	notes               []string
	differing           []outputPair
}

// outputPair contains both versions of an output, and the columns by which their rows are compared and grouped.
type outputPair struct {
	name          string
	before, after *output
	columns, key  []string
}

// checkColumns rejects a request with columns that no output has.
func checkColumns(request *weirv1.StartShadowRunRequest, graphs ...*jobgraph.Graph) error {
	wanted := [][]string{request.GetKey()}
	for _, name := range request.GetIgnoreColumns() {
		wanted = append(wanted, []string{name})
	}
	for _, g := range graphs {
		for _, o := range outputsOf(g) {
			wanted = slices.DeleteFunc(wanted, func(names []string) bool { return containsAll(o.columns, names) })
		}
	}
	if len(wanted) > 0 && len(wanted[0]) > 0 {
		return problem.Hint(problem.Refuse(catalog.ErrInvalid, "no sink or view has the columns %q", wanted[0]), "run weir pipeline plan %s to see the columns", request.GetPipeline())
	}
	return nil
}

// addCalls reports the unanswered calls of both versions.
func (c *comparison) addCalls(production, shadow map[answerlog.Call]string) {
	byTarget := map[string]*weirv1.UnansweredCalls{}
	of := func(target string) *weirv1.UnansweredCalls {
		if byTarget[target] == nil {
			byTarget[target] = &weirv1.UnansweredCalls{Target: target}
		}
		return byTarget[target]
	}
	for _, target := range production {
		of(target).UnrecordedCalls++
		c.unrecordedCalls++
	}
	for call, target := range shadow {
		if _, both := production[call]; !both {
			of(target).NewCalls++
			c.newCalls++
		}
	}
	all := slices.SortedFunc(maps.Values(byTarget), func(a, b *weirv1.UnansweredCalls) int {
		return cmp.Or(cmp.Compare(b.GetNewCalls(), a.GetNewCalls()), cmp.Compare(a.GetTarget(), b.GetTarget()))
	})
	c.report.UnansweredCalls = all[:min(len(all), MaxTargets)]
}

// addOutputs compares all outputs, and replaces the result of an earlier call. Control is a second replay of production,
// or nil.
func (c *comparison) addOutputs(production, shadow, control outputs) error {
	c.outputsCompared, c.report.Outputs = outputsCompared{}, nil
	names := slices.Concat(slices.Collect(maps.Keys(production)), slices.Collect(maps.Keys(shadow)))
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		before, after := production[name], shadow[name]
		switch {
		case before == nil:
			before = &output{columns: after.columns, key: after.key}
			c.noteReshaped(name != deadLetters, "%s exists only in the new version", name)
		case after == nil:
			after = &output{columns: before.columns, key: before.key}
			c.noteReshaped(name != deadLetters, "%s exists only in production", name)
		}
		if !before.whole && !after.whole {
			if c.storedOnly {
				continue
			}
			c.requiresInput = c.requiresInput || name != deadLetters
		}
		common := c.commonColumns(name, before, after)
		columns := common
		if c.storedOnly { // a stored row also changes if it gains or loses a column
			columns = slices.Concat(before.columns, without(after.columns, common))
		}
		var varying []string
		again, sameSize := control[name], true
		if again != nil {
			var err error
			if varying, sameSize, err = c.varyingColumns(before, again); err != nil {
				return fmt.Errorf("cannot compare %s: %w", name, err)
			}
		}
		stable := without(columns, varying)
		if !sameSize || len(stable) == 0 {
			c.skipped, c.notes = true, append(c.notes, name+" is not compared, because it has no common column that is equal in two replays of production's version")
			continue
		}
		shared := without(common, varying)
		key := shared[:min(len(shared), 1)]
		for _, preferred := range [][]string{after.key, before.key, c.request.GetKey()} {
			if len(preferred) > 0 && containsAll(shared, preferred) {
				key = preferred
			}
		}
		for _, column := range without(columns, stable) {
			exceeds, err := c.exceedsNoise(name, column, key, before, after, again)
			if err != nil {
				return fmt.Errorf("cannot compare %s: %w", name, err)
			}
			if !exceeds {
				columns = without(columns, []string{column})
			}
		}
		if before.destination != after.destination && before.destination != "" && after.destination != "" {
			c.notes = append(c.notes, "the options of "+name+" have changed; only its rows are compared, not their destination or encoding")
		}
		o, err := c.compareOutput(before, after, columns, key)
		if err != nil {
			return fmt.Errorf("cannot compare %s: %w", name, err)
		}
		if o.Name = name; name != deadLetters || o.GetKeys() > 0 {
			c.report.Outputs = append(c.report.Outputs, o)
		}
		if o.GetDifferingKeys() > 0 {
			c.differing = append(c.differing, outputPair{name, before, after, columns, key})
		}
		c.keys, c.differingKeys = c.keys+o.GetKeys(), c.differingKeys+o.GetDifferingKeys()
	}
	return nil
}

// A change is expected to differ from production in about as many keys as a second replay of production does. It is
// reported once it differs in noiseFactor times as many other keys, plus noiseMargin.
const (
	noiseFactor = 5
	noiseMargin = 20
)

// exceedsNoise reports whether the differences in a non-deterministic column are too many to be caused by chance. If
// there are fewer, and some are in keys for which both replays of production agree, the run is inconclusive.
func (c *comparison) exceedsNoise(name, column string, key []string, before, after, again *output) (bool, error) {
	n, err := c.measureNoise(before, after, again, append(slices.Clone(key), column), key)
	if err != nil {
		return false, err
	}
	note := fmt.Sprintf("column %s of %s is non-deterministic for %d keys", column, name, n.noisy)
	exceeds := n.suspects > noiseFactor*n.noisy+noiseMargin
	switch {
	case exceeds:
		note += ", which can be among the differing keys"
	case n.suspects > 0:
		c.skipped = true
		note += fmt.Sprintf(" and is not compared, but it differs for %d other keys, such as %s", n.suspects, truncate(n.firstSuspect))
	default:
		note += " and is not compared"
	}
	c.notes = append(c.notes, note)
	return exceeds, nil
}

func (c *comparison) noteReshaped(reshaped bool, format string, args ...any) {
	if reshaped {
		c.reshaped, c.notes = true, append(c.notes, fmt.Sprintf(format, args...))
	}
}

func (c *comparison) commonColumns(name string, before, after *output) []string {
	was, is := without(before.columns, c.request.GetIgnoreColumns()), without(after.columns, c.request.GetIgnoreColumns())
	removed, added := without(was, is), without(is, was)
	c.noteReshaped(len(removed) > 0, "%s has columns that exist only in production: %s", name, strings.Join(removed, ", "))
	c.noteReshaped(len(added) > 0, "%s has columns that exist only in the new version: %s", name, strings.Join(added, ", "))
	return without(was, removed)
}

func without(names, excluded []string) []string {
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return slices.Contains(excluded, name) })
}

// conclude sets the result of the run.
func (c *comparison) conclude() {
	report := c.report
	report.Notes = append(report.Notes, c.notes...)
	const different, inconclusive = weirv1.ShadowRun_STATE_DIFFERENT, weirv1.ShadowRun_STATE_INCONCLUSIVE
	switch {
	case c.differingKeys > 0:
		report.State, report.Summary = different, fmt.Sprintf("the output differs for %d of %d keys", c.differingKeys, c.keys)
	case c.newCalls > 0:
		report.State, report.Summary = different, fmt.Sprintf("the new version makes %d external calls that production did not make", c.newCalls)
	case c.reshaped:
		report.State, report.Summary = different, "the versions have different outputs or columns"
	case c.unrecordedCalls > 0:
		report.State, report.Summary = inconclusive, fmt.Sprintf("no key differs, but %d external calls have no recorded answer", c.unrecordedCalls)
	case c.skipped:
		report.State, report.Summary = inconclusive, "no key differs, but some output could not be compared"
	case c.storedOnly && c.keys == 0:
		report.State, report.Summary = weirv1.ShadowRun_STATE_IDENTICAL, "neither version has stored rows"
	case report.GetInputRecords() == 0 && (c.keys == 0 || c.requiresInput):
		report.State, report.Summary = inconclusive, "production read no input during the run; use a longer duration, or check the pipeline's status"
	case c.keys == 0:
		report.State, report.Summary = inconclusive, fmt.Sprintf("neither version emitted a row for the %d records that production read; use a longer duration", report.GetInputRecords())
	default:
		report.State, report.Summary = weirv1.ShadowRun_STATE_IDENTICAL, fmt.Sprintf("the output is identical for all %d keys", c.keys)
	}
}
