package lookupjoin

import (
	"fmt"
	"strings"

	"github.com/weirstream/weir/platform/engine/operator/support/answerlog"
)

// recordedAnswer is an answer in the answer log.
type recordedAnswer struct {
	Rows  [][]byte `json:"rows,omitempty"`
	Wrong string   `json:"wrong,omitempty"`
}

// call identifies the lookup for the ith row of the current batch.
func (o *Operator) call(i int) answerlog.Call {
	return answerlog.CallOf(o.config.Connector, o.config.Options, o.config.Columns, o.config.RightKey, o.keyer.Keys.Key(i))
}

// record adds the answers of the current batch to the pipeline's recording, including those from the cache.
func (o *Operator) record() {
	recording := o.deps.Answers.Recording(o.ctx.PipelineUID)
	if recording == nil {
		return
	}
	recorded := map[*answer]bool{}
	for i, a := range o.answers {
		if a != nil && !recorded[a] {
			recorded[a] = true
			recording.Add(o.call(i), recordedAnswer{a.rows, a.wrong})
		}
	}
}

// replay fills in the recorded answer for the ith row of the current batch. Without one, the lookup finds no rows.
func (o *Operator) replay(i int, a *answer) error {
	var recorded recordedAnswer
	target := fmt.Sprintf("%s lookup by %s", o.config.Connector, strings.Join(o.config.RightKey, ", "))
	_, err := o.deps.Replay(o.life, o.call(i), target, &recorded)
	a.rows, a.wrong = recorded.Rows, recorded.Wrong
	return err
}
