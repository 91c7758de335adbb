package optionedits

import (
	"bytes"
	_ "embed"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/base/testseed"
	"github.com/weirstream/weir/platform/tools/cli"
)

//go:embed testdata/functions.wasm
var functionsModule []byte

// moduleFiles contain a function that multiplies by the file's index plus one. Concurrent cases use the same base names.
var moduleFiles = []string{"a/first.wasm", "b/first.wasm", "a/second.wasm", "b/second.wasm", "third.wasm"}

func TestAPipelineRunsTheModuleFilesThatItNames(t *testing.T) {
	runCases(t, startServer(t), testseed.Size(1, 2), func(c testCase, seed uint64) {
		random := rand.New(rand.NewPCG(seed, 0))
		defer c.cleanUp()
		for i, path := range moduleFiles {
			c.addFile(filepath.Dir(path), filepath.Base(path), string(bytes.Replace(functionsModule, []byte("factor=1"), fmt.Append(nil, "factor=", i+1), 1)))
		}
		c.addFile("in", "0", `{"n":10}`+"\n")
		for range 2 {
			f, g := random.IntN(len(moduleFiles)), random.IntN(len(moduleFiles))
			c.addFile("", "pipeline.sql", c.expand(fmt.Sprintf(`SET 'pipeline.name' = '$CASE'; SET 'execution.runtime-mode' = 'streaming';
CREATE TABLE t (n BIGINT) WITH ('connector' = 'file', 'path' = '$DIR/in/', 'format' = 'json', 'watch' = '100 ms', 'min_file_age' = '0 s');
CREATE FUNCTION f(n BIGINT) RETURNS BIGINT LANGUAGE WASM AS '%s#scaled';
CREATE FUNCTION g(n BIGINT) RETURNS BIGINT LANGUAGE WASM AS '%s#scaled';
CREATE MATERIALIZED VIEW $CASE AS SELECT f(n) AS f, g(n) AS g FROM t;`, moduleFiles[f], moduleFiles[g]), ""))
			var output strings.Builder
			env := cli.Env{Stdin: strings.NewReader(""), Stdout: &output, Stderr: &output, Getenv: func(string) string { return "" }}
			exit := cli.Main(c.t.Context(), []string{"--server", c.url, "pipeline", "apply", filepath.Join(c.dir, "pipeline.sql"), "--backfill", "--no-wait"}, env)
			c.t.Logf("%s and %s: %s", moduleFiles[f], moduleFiles[g], &output)
			if collide := f != g && filepath.Base(moduleFiles[f]) == filepath.Base(moduleFiles[g]); collide && exit == cli.ExitRefused {
				continue
			} else if exit != cli.ExitOK {
				c.t.Fatal("apply has failed with exit code ", exit)
			}
			want := []string{fmt.Sprintf("[%d,%d]", 10*(f+1), 10*(g+1))}
			c.await(func() (bool, string) {
				if !c.settled(c.name) {
					return false, "the new revision"
				}
				got, _ := c.query("SELECT f, g FROM " + c.name) // it fails until the view has a checkpoint
				if len(got) > 0 && !slices.Equal(got, want) {
					c.t.Fatalf("the view contains %s, want %s", got, want)
				}
				return len(got) > 0, "the result"
			})
		}
	})
}
