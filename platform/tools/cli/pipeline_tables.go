package cli

import (
	"fmt"
	"slices"
	"strings"
	"time"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/record/connector"
)

// shownTables is how many tables the status lists without --tables.
const shownTables = 20

// tablePhases is ordered by how much attention a phase requires.
var tablePhases = []connector.TablePhase{connector.TableStale, connector.TableResyncing, connector.TableSnapshotting, connector.TableStreaming}

func inPhase(tables []*weirv1.TableStatus, phase connector.TablePhase) []*weirv1.TableStatus {
	return slices.DeleteFunc(slices.Clone(tables), func(t *weirv1.TableStatus) bool { return t.GetPhase() != string(phase) })
}

func phaseCounts(tables []*weirv1.TableStatus) string {
	var parts []string
	for _, phase := range slices.Backward(tablePhases) {
		if n := len(inPhase(tables, phase)); n > 0 {
			parts = append(parts, count(uint64(n))+" "+string(phase))
		}
	}
	return strings.Join(parts, ", ")
}

// tablesText lists all tables, or the first ones that are not streaming.
func (a *app) tablesText(tables []*weirv1.TableStatus, all bool) string {
	var listed []*weirv1.TableStatus
	for _, phase := range tablePhases {
		if all || phase != connector.TableStreaming {
			listed = append(listed, inPhase(tables, phase)...)
		}
	}
	if len(listed) == 0 {
		return ""
	}
	var b strings.Builder
	var more string
	if !all && len(listed) > shownTables {
		listed, more = listed[:shownTables], fmt.Sprintf("and %d more; --tables lists all\n", len(listed)-shownTables)
	}
	out := newTable("TABLE", "SOURCE", "PHASE", ">COPIED", ">LAG", "DETAIL")
	for _, t := range listed {
		lag := time.Duration(t.GetLagMs()) * time.Millisecond
		out.row(t.GetName(), t.GetSource(), t.GetPhase(), copiedRows(t), lag.String(), dash(t.GetDetail()))
	}
	_ = out.print(&b, a.out()) // writes to a Builder never fail
	return "\n" + b.String() + more
}

func copiedRows(t *weirv1.TableStatus) string {
	switch {
	case t.GetEstimatedRows() > t.GetCopiedRows():
		return count(t.GetCopiedRows()) + " of about " + count(t.GetEstimatedRows())
	case t.GetCopiedRows() > 0:
		return count(t.GetCopiedRows())
	}
	return "-"
}
