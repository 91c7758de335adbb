package server

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/api/weir/v1/weirv1connect"
	"github.com/weirstream/weir/platform/engine/operator/function/udf/udftest"
)

func TestAProjectSetsItsSchedules(t *testing.T) {
	t.Parallel()
	wasm, dir := workflowModules(t), t.TempDir()
	url := launchForTest(t, Options{wasmCacheDir: udftest.CacheDir()}).URL()
	write := func(name, text string) {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	run := func(want string, args ...string) {
		t.Helper()
		if stdout, stderr, _ := weir(t, url, args...); !strings.Contains(stdout+stderr, want) {
			t.Fatalf("weir %v: got %s%s, want %q", args, stdout, stderr, want)
		}
	}
	apply := func(schedules, want string) {
		t.Helper()
		write("weir-project.yaml", "project: jobs\nfiles: [flows.yaml]\ntopics: {reports: {}}\nschedules: {"+schedules+"}")
		run(want, "apply", dir)
	}
	const scheduled = "SELECT CONCAT('<', COALESCE(LISTAGG(id || ' ' || cron), ''), '>') FROM weir_workflows WHERE state = 'scheduled'"
	expect := func(want string) {
		t.Helper()
		run("<"+want+">", "sql", "-o", "csv", "-e", scheduled)
	}
	if _, err := weirv1connect.NewModuleServiceClient(http.DefaultClient, url).PushModule(t.Context(), connect.NewRequest(&weirv1.PushModuleRequest{Name: "script", Wasm: wasm["1"]})); err != nil {
		t.Fatal(err)
	}
	write("flows.yaml", "pipeline: flows\nmodule: script\nendpoints: {api: {url: 'http://api.invalid'}}\nfunctions: {egress: [{id: test/reports, topic: reports}]}\n")

	apply("a: {workflow: test/other/x, cron: '@yearly'}", "no pipeline has a workflow of type test/other")
	apply("a: {workflow: test/script/x, cron: '0 0 30 2 *'}", "matches no date")
	apply("a: {workflow: test/script/x, cron: '@yearly'}, b: {workflow: test/script/x, cron: '@yearly'}", "schedule a also starts")
	apply("a: {workflow: test/script/x, cron: '@yearly', json: {n: 1}}", "+ schedule a: created")
	expect("x @yearly")
	run("would not change", "diff", dir)

	apply("a: {workflow: test/script/y, cron: '0 0 29 2 *'}", "~ schedule a: updated")
	expect("y 0 0 29 2 *")
	run("applied", "rollback", dir)
	expect("x @yearly")

	run("", "function", "workflow", "cancel", "test/script/x")
	eventually(t, "the cancellation is stored", func() bool {
		stdout, _, _ := weir(t, url, "sql", "-o", "csv", "-e", scheduled)
		return strings.Contains(stdout, "<>")
	})
	apply("a: {workflow: test/script/x, cron: '@yearly', json: {n: 1}}", "is set again")
	expect("x @yearly")

	run("", "function", "workflow", "start", "test/script/z", "--json", "{}", "--cron", "0 0 29 2 *")
	apply("a: {workflow: test/script/z, cron: '@yearly'}", "was started by other means")
	apply("", "- schedule a: dropped")
	expect("z 0 0 29 2 *")
}
