package redis

import (
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/connectors/redis/redistest"
	"github.com/weirstream/weir/platform/record/connector"
)

func TestMisnamedFieldsAreRejected(t *testing.T) {
	for _, fields := range [][2]string{{"userId", "2"}, {"payload", `{"user_id":3}`}, {"user_id", "4"}, {"unrelated", "5"}} {
		redistest.Shared(t).Ask(t, "XADD", "misnamed", "*", fields[0], fields[1])
	}
	for check, want := range map[bool]int{true: 2, false: 0} {
		r, err := sourceOf(t, SourceConfig{Stream: "misnamed", Schema: schema.MustParse("user_id:int32?"), CheckNames: check}).Open(t.Context(), connector.Split{}, nil)
		if err != nil {
			t.Fatal(err)
		}
		defer r.Close()
		f, err := r.Next(t.Context())
		if err != nil || len(f.Rejected) != want || f.Batch.Len() != 4-want {
			t.Fatalf("check_names = %t: rejected %v, error %v", check, f.Rejected, err)
		}
		f.Batch.Release()
	}
}
