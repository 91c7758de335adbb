package udf

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/operatortest"
)

func withSecret(value, config string) plan {
	return plan{function: "script", pipeline: "team/test", config: config, deps: Deps{Secret: func(_ context.Context, namespace, name string) (string, error) {
		if namespace != "team" || name != "key" {
			return "", errors.New("no such secret")
		}
		return value, nil
	}}}
}

func TestAFunctionReceivesTheSecretsInItsConfiguration(t *testing.T) {
	for _, value := range []string{"pepper", `a", "Dies": true, "b": "\\`, "two\nlines <ü>", "${secret:key}"} {
		plain, r := open(t, plan{function: "script"}), open(t, withSecret(value, `{"Name": "(${secret:key})"}`))
		for _, r := range []*rig{plain, r} {
			r.send(1, operatortest.Of(1, "a", int64(1)))
		}
		if got, want := r.texts(0), []string{"(" + value + ")" + plain.texts(0)[0]}; !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestAFunctionDoesNotStartWithoutItsSecret(t *testing.T) {
	for _, c := range [][3]string{{"v", "absent", "no such secret"}, {"v", "other/key", "invalid secret name"}, {"\xff", "key", "not valid UTF-8"}} {
		if _, err := tryOpen(t, withSecret(c[0], `{"Name": "${secret:`+c[1]+`}"}`)); err == nil || !strings.Contains(err.Error(), c[2]) {
			t.Errorf("%s: got %v, want %q", c[1], err, c[2])
		}
	}
}

func TestDeadLettersLogsAndRecordingsOmitSecrets(t *testing.T) {
	r := open(t, withSecret("first pepper\nsecond pepper", `{"Fails": "invalid key ${secret:key}"}`))
	recording := operator.Recording{ID: "test", Bytes: 1 << 20}
	r.core().takeRecorded(recording)
	r.send(0, operatortest.Of(1, "a", ""))
	r.core().hosted.Log(1, []byte("second pepper"))
	recorded := r.core().takeRecorded(recording)
	if len(r.letters()) != 1 || len(recorded.Calls) != 1 {
		t.Fatalf("%d dead letters and %d recorded calls", len(r.letters()), len(recorded.Calls))
	}
	for got, want := range map[string]string{
		r.letters()[0].Text(): "invalid key (secret)", r.log.String(): "(secret)", fmt.Sprintf("%s %s", recorded.Config, recorded.Calls[0].Answer): "invalid key ***",
	} {
		if strings.Contains(got, "pepper") || !strings.Contains(got, want) {
			t.Errorf("%q contains the secret, or lacks %q", got, want)
		}
	}
}
