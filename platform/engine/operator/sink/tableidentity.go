package sink

import (
	"cmp"
	"strconv"

	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/store/snapshot"
)

// kindTableID is the kind of the item that identifies the table which has received the sink's earlier rows.
const kindTableID = "table-id"

func (o *Operator) restoreTableID() error {
	for _, item := range o.ctx.Restored {
		if item.Kind == kindTableID && len(item.Data) == 1 {
			o.tableID = string(item.Data[0])
		}
	}
	if pinTable := o.sinkHooks.PinTable; pinTable != nil {
		return pinTable(o.tableID)
	}
	return o.checkTableID()
}

// checkTableID warns or fails if the sink no longer writes to its first table.
func (o *Operator) checkTableID() (err error) {
	if o.sinkHooks.TableID != nil {
		o.tableID = o.sinkHooks.TableID()
		return nil
	}
	w := connector.WriterHooksOf(cmp.Or(o.direct, o.writer))
	if w.TableID == nil {
		return nil
	}
	current := w.TableID()
	if current == "" {
		return nil
	}
	var warning string
	if o.tableID != "" && o.tableID != current {
		if warning, err = w.CheckReplacement(o.tableID); err != nil {
			return err
		}
	}
	if warning == "" {
		o.tableID = current
	} else if o.ctx.Meter.Problem.CompareAndSwap(nil, &operator.Problem{Text: warning, Micros: o.ctx.Clock()}) {
		o.ctx.Log.Warn(warning)
	}
	return nil
}

func (o *Operator) tableIDItems() []snapshot.Item {
	if o.tableID == "" {
		return nil
	}
	return []snapshot.Item{{Kind: kindTableID, Key: strconv.Itoa(o.ctx.Task), Data: [][]byte{[]byte(o.tableID)}}}
}
