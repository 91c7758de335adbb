package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/weirstream/weir/platform/connectors/kafka/kafkatest"
	"github.com/weirstream/weir/platform/connectors/postgres/postgrestest"
)

// tutorialBlock matches a file that a page tells the reader to save, or a terminal session.
var tutorialBlock = regexp.MustCompile("(?s)as\\s`([\\w.]+)`:\n\n```\\w+\n(.*?)```|```console\n(.*?)```")

// tutorial follows a page of the manual as a reader would.
type tutorial struct {
	t        *testing.T
	dir      string
	env      []string
	replace  []string                     // pairs of an address on the page and the address of the test's server
	handlers map[string]func(args string) // replace the commands that start with these words
}

func newTutorial(t *testing.T) *tutorial { return newTutorialAt(t, alone(t).setup.URL()) }

// newTutorialAt returns a tutorial whose commands use the server with the given URL.
func newTutorialAt(t *testing.T, server string) *tutorial {
	return &tutorial{t: t, dir: t.TempDir(), env: append(os.Environ(),
		"WEIR_SERVER="+server, "PATH="+filepath.Dir(built.binary)+string(os.PathListSeparator)+os.Getenv("PATH"))}
}

// withPostgres points the page's connections at a real PostgreSQL server.
func (tu *tutorial) withPostgres() *tutorial {
	db := postgrestest.Shared(tu.t)
	tu.env = append(tu.env, "PGHOST=127.0.0.1", "PGPORT="+strconv.Itoa(int(db.Port)), "PGUSER="+postgrestest.Admin,
		"PGPASSWORD="+postgrestest.Password, "PGDATABASE="+postgrestest.Database)
	tu.replace = append(tu.replace, "postgres://localhost:5432/shop", db.URL(),
		"jdbc:postgresql://localhost:5432/shop", strings.Replace(db.URL(), "postgres:", "jdbc:postgresql:", 1),
		"'username' = 'postgres'", "'username' = '"+postgrestest.Admin+"'")
	return tu
}

func (tu *tutorial) follow(page string) {
	text, err := os.ReadFile(filepath.Join("..", "..", "..", "docs", page))
	if err != nil {
		tu.t.Fatal(err)
	}
	checked := 0
	for _, m := range tutorialBlock.FindAllStringSubmatch(strings.NewReplacer(tu.replace...).Replace(string(text)), -1) {
		if m[1] != "" {
			if err := os.WriteFile(filepath.Join(tu.dir, m[1]), []byte(m[2]), 0o600); err != nil {
				tu.t.Fatal(err)
			}
			continue
		}
		for _, step := range strings.Split("\n"+m[3], "\n$ ")[1:] {
			command, want, _ := strings.Cut(strings.TrimSpace(step), "\n")
			tu.run(command, want)
			if want != "" {
				checked++
			}
		}
	}
	if checked == 0 {
		tu.t.Errorf("%s shows no output to compare", page)
	}
}

// run executes a command. A command with expected output is repeated until it prints that output.
func (tu *tutorial) run(command, want string) {
	for words, handler := range tu.handlers {
		if args, ok := strings.CutPrefix(command, words+" "); ok {
			handler(args)
			return
		}
	}
	for ctx := within(tu.t, patience); ; {
		var stderr strings.Builder
		cmd := exec.CommandContext(tu.t.Context(), "sh", "-c", command)
		cmd.Dir, cmd.Env, cmd.Stderr = tu.dir, tu.env, &stderr
		out, err := cmd.Output()
		if err == nil && (want == "" || strings.TrimSpace(string(out)) == want) {
			return
		}
		if want == "" || ctx.Err() != nil {
			tu.t.Fatalf("%s: %v\n%s%s\nwant:\n%s", command, err, out, stderr.String(), want)
		}
		time.Sleep(200 * time.Millisecond)
	}
}

func TestTutorialSQLQuickstart(t *testing.T) {
	newTutorial(t).follow("get-started/sql-quickstart.md")
}

func TestTutorialCDCToView(t *testing.T) {
	newTutorial(t).withPostgres().follow("get-started/cdc-to-view.md")
}

func TestTutorialKafkaToPostgres(t *testing.T) {
	broker := kafkatest.Shared(t)
	topic := broker.Topic(t, 1)
	tu := newTutorial(t).withPostgres()
	tu.replace = append(tu.replace, "localhost:9092", broker.Address, "'topic' = 'orders'", "'topic' = '"+topic+"'")
	tu.handlers = map[string]func(string){"kafka-console-producer.sh": func(args string) {
		_, file, _ := strings.Cut(args, "< ")
		records, err := os.ReadFile(filepath.Join(tu.dir, file))
		if err != nil {
			t.Fatal(err)
		}
		client := broker.Client(t)
		for line := range strings.Lines(string(records)) {
			if err := client.ProduceSync(t.Context(), &kgo.Record{Topic: topic, Value: []byte(strings.TrimSpace(line))}).FirstErr(); err != nil {
				t.Fatal(err)
			}
		}
	}}
	tu.follow("get-started/kafka-to-postgres.md")
	tu.follow("guides/migrate-from-flink.md") // continues with the tutorial's topic and secret
}
