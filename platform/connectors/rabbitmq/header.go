package rabbitmq

import (
	"encoding/json"
	"fmt"
	"time"

	"github.com/rabbitmq/amqp091-go"

	"github.com/weirstream/weir/platform/record/int128"
	"github.com/weirstream/weir/platform/record/sqlvalue"
)

// headerValue converts an AMQP field to bytes. Byte arrays and strings are unchanged, tables and arrays become JSON, and
// other values become text.
func headerValue(value any) []byte {
	switch v := value.(type) {
	case nil:
		return nil
	case []byte:
		return v
	case time.Time:
		return v.UTC().AppendFormat(nil, time.RFC3339)
	case amqp091.Decimal:
		return sqlvalue.AppendDecimal(nil, int128.Of(int64(v.Value)), int(v.Scale))
	case amqp091.Table, []any:
		if text, err := json.Marshal(v); err == nil {
			return text
		}
	}
	return fmt.Append(nil, value)
}
