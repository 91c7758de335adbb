package local

import (
	"encoding/hex"
	"encoding/json"
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/platform/proof/e2e"
	"github.com/weirstream/weir/platform/record/batch"
)

// shop has two of the three types of the module that end-to-end tests run too:
// a message counts, and goes on to the addresses that it names.
const shop = `
pipeline: shop
functions:
  modules: [MODULE]
  types: [test/left, test/right]
  parallelism: 2
  ingress:
    - {topic: orders, to: test/left}
  egress:
    - {id: test/counts, topic: counts}
`

// functionModule builds the module once.
func functionModule(t *testing.T) string {
	t.Helper()
	path, err := e2e.BuildFunctions(t.Context(), "../../..", t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	return path
}

// testFunctions runs a case and gives what came out, sorted, and what was logged.
func testFunctions(t *testing.T, pipelineFile string, steps ...Step) (rows []string, said string, err error) {
	t.Helper()
	var log strings.Builder
	err = Test(t.Context(), TestOptions{
		Pipeline: pipelineFile, Steps: steps, Log: slog.New(slog.NewTextHandler(&log, nil)),
		Emit: func(r Row) { rows = append(rows, r.Sink+" "+r.Output+" "+string(r.Line)) },
	})
	slices.Sort(rows)
	return rows, log.String(), err
}

func step(line string) Step { return Step{Record: []byte(line), Place: "case"} }

func at(text string) time.Time {
	t, err := time.Parse(time.RFC3339, text)
	if err != nil {
		panic(err)
	}
	return t
}

func TestFunctionsRunInATest(t *testing.T) {
	module := functionModule(t)
	path := pipeline(t, strings.Replace(shop, "MODULE", module, 1))

	t.Run("records, messages and calls go round until nothing moves", func(t *testing.T) {
		rows, said, err := testFunctions(t, path,
			Step{Source: "orders", Record: []byte(`{"@key":"ann","hops":["test/right/bob","test/left/ann"]}`)},
			step(`{"@send":"test/right/bob"}`),
			step(`{"@call":"test/left/ann","get":true}`),
		)
		want := []string{
			`answers answers {"@from":"test/left/ann","type":"test/left","id":"ann","n":2}`,
			`test/counts counts {"@key":"ann","type":"test/left","id":"ann","n":1}`,
			`test/counts counts {"@key":"ann","type":"test/left","id":"ann","n":2}`,
			`test/counts counts {"@key":"bob","type":"test/right","id":"bob","n":1}`,
			`test/counts counts {"@key":"bob","type":"test/right","id":"bob","n":2}`,
		}
		if err != nil || !slices.Equal(rows, want) || said != "" {
			t.Errorf("%v %s\n%s", err, said, strings.Join(rows, "\n"))
		}
	})
	t.Run("a call that a function refuses is answered with the reason", func(t *testing.T) {
		rows, _, err := testFunctions(t, path, step(`{"@call":"test/left/ann","bad":true}`), step(`{"@send":"test/left/bob","bad":true}`))
		answers := slices.DeleteFunc(rows, func(row string) bool { return !strings.HasPrefix(row, "answers ") })
		want := []string{`answers answers {"@from":"test/left/ann","@typename":"io.weir/refusal","@text":"it is bad"}`}
		if err != nil || !slices.Equal(answers, want) {
			t.Errorf("%v\n%s", err, strings.Join(rows, "\n"))
		}
	})
	t.Run("delayed messages come in their time, and in order, and all of them", func(t *testing.T) {
		const day = "86400000"
		rows, _, err := testFunctions(t, path,
			step(`{"@send":"test/left/a","after":`+day+`,"hops":["test/left/b","test/left/c"]}`),
			step(`{"@send":"test/left/a","after":1,"hops":["test/left/c"]}`),
			Step{Clock: at("2000-01-01T12:00:00Z")},
			step(`{"@call":"test/left/c","get":true}`),
		)
		want := []string{
			`answers answers {"@from":"test/left/c","type":"test/left","id":"c","n":1}`,
			`test/counts counts {"@key":"a","type":"test/left","id":"a","n":1}`,
			`test/counts counts {"@key":"a","type":"test/left","id":"a","n":2}`,
			`test/counts counts {"@key":"b","type":"test/left","id":"b","n":1}`,
			`test/counts counts {"@key":"c","type":"test/left","id":"c","n":1}`,
			`test/counts counts {"@key":"c","type":"test/left","id":"c","n":2}`,
		}
		if err != nil || !slices.Equal(rows, want) {
			t.Errorf("%v\n%s", err, strings.Join(rows, "\n"))
		}
	})
	t.Run("what is due after the end does not come", func(t *testing.T) {
		rows, _, err := testFunctions(t, path,
			step(`{"@send":"test/left/a","after":60000,"hops":["test/left/b"]}`),
			step(`{"@send":"test/left/a","after":60001,"hops":["test/left/c"]}`),
			Step{End: at("2000-01-01T00:01:00Z")},
		)
		if err != nil || len(rows) != 3 || !strings.Contains(rows[2], `"id":"b"`) {
			t.Errorf("%v\n%s", err, strings.Join(rows, "\n"))
		}
	})
	t.Run("messages to types that nothing has are told of", func(t *testing.T) {
		_, said, err := testFunctions(t, path, step(`{"@send":"test/left/a","hops":["test/late/b"]}`), step(`{"@send":"test/late/c"}`))
		if err != nil || !strings.Contains(said, "that no module in the pipeline defines") || !strings.Contains(said, "type=test/late messages=2") {
			t.Errorf("%v: %s", err, said)
		}
	})
	t.Run("a line that is no message is refused with its place", func(t *testing.T) {
		for line, want := range map[string]string{
			`{"@call":"left/a"}`:                                          `case: line 1 of source functions.messages: invalid line: @call: invalid function address: "left/a"`,
			`{"@send":"test/left/a","n":1,"@text":"x"}`:                   "the line has more than one value",
			`{"@key":"a","@value":{"get":true},"@send":"io.weir/call/1"}`: "is reserved",
		} {
			if _, _, err := testFunctions(t, path, step(line)); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%s: %v", line, err)
			}
		}
		if _, _, err := testFunctions(t, path, Step{Source: "orders", Record: []byte(`{"@send":"test/left/a"}`)}); err == nil || !strings.Contains(err.Error(), "can be used only with the functions input") {
			t.Error(err)
		}
	})
	t.Run("a server of functions is refused by name once something goes there", func(t *testing.T) {
		text := strings.Replace(shop, "MODULE", module, 1) + "  remote:\n    - {types: com.example/*, url: \"http://127.0.0.1:1/f\"}\n"
		away := pipeline(t, text)
		if rows, _, err := testFunctions(t, away, step(`{"@send":"test/left/a"}`)); err != nil || len(rows) != 1 {
			t.Error(err, rows)
		}
		_, _, err := testFunctions(t, away, step(`{"@send":"test/left/a","hops":["com.example/far/x"]}`))
		if err == nil || !strings.Contains(err.Error(), "com.example/far/x at http://127.0.0.1:1/f, but tests cannot call remote servers") {
			t.Error(err)
		}
	})
}

// bounce is the module in C whose function passes each message on, for ever.
const bounce = "../../../sdk/c/bench/bounce.wasm"

func TestMessagesThatNeverRestAreStopped(t *testing.T) {
	path := pipeline(t, "pipeline: loop\nfunctions:\n  modules: ["+absolute(t, bounce)+"]\n")
	_, _, err := testFunctions(t, path, step(`{"@send":"bench.weir/bounce/1","@typename":"io.weir/bytes","@base64":"AQAAAAAAAAAKAAAAAAAAAA=="}`))
	if err == nil || !strings.Contains(err.Error(), "the message loop did not terminate after 200000 batches; most of the messages are addressed to bench.weir/bounce") {
		t.Error(err)
	}
}

// runFunctions runs the shop over files and gives what came out, sorted, and what was said.
func runFunctions(t *testing.T, text string, inputs map[string]string) (out map[string][]string, said string, err error) {
	t.Helper()
	var log strings.Builder
	out = map[string][]string{}
	o := Options{
		Pipeline: pipeline(t, text), Inputs: map[string]Input{}, Log: slog.New(slog.NewTextHandler(&log, nil)),
		Write: func(sink string, line []byte) error { out[sink] = append(out[sink], string(line)); return nil },
	}
	for name, in := range inputs {
		o.Inputs[name] = lines(in)
	}
	err = Run(t.Context(), o)
	for _, lines := range out {
		slices.Sort(lines)
	}
	if live := batch.Live(); live != 0 {
		t.Errorf("%d batches or buffers live after the run", live)
	}
	return out, log.String(), err
}

func TestFunctionsRunOverFiles(t *testing.T) {
	text := strings.Replace(shop, "MODULE", functionModule(t), 1)

	t.Run("until nothing moves", func(t *testing.T) {
		const walks, hops = 200, 30
		r := rand.New(rand.NewPCG(7, 7))
		var records strings.Builder
		want := map[string]int{}
		for range walks {
			id := strconv.Itoa(r.IntN(20))
			want["test/left/"+id]++
			var to []string
			for range hops {
				a := []string{"test/left/", "test/right/"}[r.IntN(2)] + strconv.Itoa(r.IntN(20))
				want[a]++
				to = append(to, strconv.Quote(a))
			}
			fmt.Fprintf(&records, `{"@key":%q,"hops":[%s]}`+"\n", id, strings.Join(to, ","))
		}
		out, said, err := runFunctions(t, text, map[string]string{"orders": records.String()})
		if err != nil || said != "" || len(out["test/counts"]) != walks*(hops+1) {
			t.Fatalf("%v %s: %d counts, want %d", err, said, len(out["test/counts"]), walks*(hops+1))
		}
		most := map[string]int{}
		for _, line := range out["test/counts"] {
			var c struct {
				Type, ID string
				N        int
			}
			if err := json.Unmarshal([]byte(line), &c); err != nil {
				t.Fatal(err)
			}
			most[c.Type+"/"+c.ID] = max(most[c.Type+"/"+c.ID], c.N)
		}
		if !maps.Equal(most, want) {
			t.Errorf("counts %v, want %v", most, want)
		}
	})
	t.Run("and says what is left", func(t *testing.T) {
		out, said, err := runFunctions(t, text, map[string]string{
			"orders":    `{"@key":"a","after":3600000,"hops":["test/left/b"]}` + "\n" + `{"@key":"a","hops":["test/late/b"]}`,
			"functions": `{"@call":"test/right/c","reply":true}`,
		})
		if err != nil || len(out["test/counts"]) != 3 || len(out["answers"]) != 1 || out["answers"][0] != `{"@from":"test/right/c","type":"test/right","id":"c","n":1}` {
			t.Errorf("%v %q", err, out)
		}
		if !strings.Contains(said, "delayed messages were not delivered") || !strings.Contains(said, "messages=1") || !strings.Contains(said, "type=test/late") {
			t.Error(said)
		}
	})
	t.Run("after what servers of functions and others have to say", func(t *testing.T) {
		asked := make(chan struct{}, 1)
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			time.Sleep(50 * time.Millisecond) // longer than nothing has moved for
			asked <- struct{}{}
			b, _ := hex.DecodeString("a20600") // nothing to do
			_, _ = w.Write(b)
		}))
		defer server.Close()
		_, said, err := runFunctions(t, text+"  remote:\n    - {types: com.example/*, url: \""+server.URL+"\"}\n", map[string]string{"orders": `{"@key":"a","hops":["com.example/f/b"]}`})
		if err != nil || said != "" || len(asked) != 1 {
			t.Errorf("%v %s: asked %d times", err, said, len(asked))
		}
	})
	t.Run("an ingress needs its input", func(t *testing.T) {
		if _, _, err := runFunctions(t, text, nil); err == nil || !strings.Contains(err.Error(), "source orders has no input; add --input orders=FILE") {
			t.Error(err)
		}
	})
}
