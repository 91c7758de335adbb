package weir_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

const module = "github.com/weirstream/weir/"

// rules say, by folder, which folders of ours a package below it may import. The
// longest prefix that matches a package counts. docs/internals/architecture.md tells why.
var rules = map[string][]string{
	"abi":               {"abi"},
	"wasmhost":          {"wasmhost", "abi"},
	"raftmeta/jobgraph": {"raftmeta/jobgraph"},
	"raftmeta/catalog":  {"raftmeta/catalog", "raftmeta/jobgraph"},
	"raftmeta":          {"raftmeta"},
	"scheduler":         {"scheduler", "raftmeta/jobgraph", "raftmeta/catalog"},
	"web":               {"web"},
	"platform":          {"platform", "scheduler", "raftmeta", "wasmhost", "abi", "web", "docs", "sdk", "examples/06-nexmark"}, // which is texts
}

// layers are the packages of platform, lowest first: a package imports only
// packages of lower layers, or below its own folder. The wings stand in the order
// of docs/internals/architecture.md, so that the folder of a package says what it may touch.
var layers = []string{
	"platform/api",

	"platform/base/aio", "platform/base/tick", "platform/base/testseed", "platform/base/testport", "platform/base/backoff", "platform/base/httpclient", "platform/base/lazyregexp", "platform/base/shellquote", "platform/base/cron", "platform/base/kerberos", "platform/base/durable", "platform/base/diskspace", "platform/base/dirorigin", "platform/base/testparallel", "platform/base/duration", "platform/base/bytesize", "platform/base/panics", "platform/base/otlp", "platform/base/trace", "platform/base/metrics", "platform/base/rpcretry", "platform/base/logbook", "platform/base/auth", "platform/base/failpoint", "platform/base/nearest", "platform/base/chunkstream", "platform/base/problem", "platform/base/scratch", "platform/base/stopwatch", "platform/base/upgrade", "platform/base/maxprocs", "platform/base/procstats", "platform/base/memory", "platform/base/admission",

	"platform/store/blob", "platform/store/objects", "platform/store/state", "platform/store/snapshot", "platform/store/lsm", "platform/store/state/disk", "platform/store/state/auto", "platform/store/state/backends", "platform/store/state/lazy", "platform/store/modules",

	"platform/record/int128", "platform/record/exactsum", "platform/record/sqltype", "platform/record/sqlvalue", "platform/record/packed", "platform/record/valuerange", "platform/record/batch", "platform/record/timeprecision", "platform/record/javaregexp", "platform/record/collation", "platform/record/expr", "platform/record/element", "platform/record/functions", "platform/record/format", "platform/record/connector", "platform/record/recordmeta", "platform/record/rowdecoder",

	"platform/topics/topicarchive", "platform/topics/natslimits", "platform/topics/jsdomain", "platform/topics/embednats", "platform/topics/checkpointlog", "platform/topics/jetstream",

	"platform/connectors/shared", "platform/connectors",

	"platform/engine/operator", "platform/engine/runtime", "platform/engine/worker",

	"platform/plan/pipelinespec", "platform/plan/physical", "platform/plan/twophase", "platform/plan/lineage", "platform/plan/sql", "platform/plan/sql/rules", "platform/plan/planner", "platform/plan/sqlfile", "platform/plan/plantest", "platform/plan/pipelinefile", "platform/plan/statefunfile", "platform/plan/frontend", "platform/plan/project",

	"platform/migrate",

	"platform/control/storeowner", "platform/control/cluster", "platform/control/controller", "platform/control/wakeup", "platform/control/agent",

	"platform/service/diagnose", "platform/service/usage", "platform/service/topics", "platform/service/history", "platform/service/pipelines", "platform/service/topicprogress", "platform/service/conntest", "platform/service/views", "platform/service/query", "platform/service/spool", "platform/service/workerjob", "platform/service/changesets", "platform/service/tables", "platform/service/definitions", "platform/service/savepoints", "platform/service/shadow", "platform/service/verify", "platform/service/stateedit", "platform/service/backup", "platform/service/statereader", "platform/service/workflows", "platform/service/gateway",

	"platform/protocol/console", "platform/tools/runtimes", "platform/tools/modulefile", "platform/protocol/signin", "platform/tools/provision", "platform/tools/kubernetes", "platform/protocol/rpc", "platform/protocol/pgwire", "platform/tools/cli", "platform/tools/local",

	"platform/server", "platform/tools/demo", "platform/tools/nexmark", // which start a server, as a person would
	"platform/program", "platform/cmd",

	"platform/base/kerberos/kdctest", "platform/store/blob/hdfs/hdfstest", // they start their servers with connectortest
	"platform/proof/metamorphic", "platform/proof/boundaries", "platform/proof/mirrortargets", "platform/proof/optionedits", "platform/proof/powercut", "platform/proof/sim", "platform/proof/sdktest", "platform/proof/e2e", "platform/proof/bench", "platform/proof/memory", "platform/proof/chaos", "platform/proof/compat",
}

// pure folders import nothing but the standard library and the named ones of ours.
var pure = []string{"raftmeta/jobgraph", "raftmeta/catalog", "scheduler", "platform/engine/runtime/barrier", "platform/service/diagnose", "platform/service/views/epoch", "wasmhost/rewrite"}

// owners are packages of others that only one folder of ours may import.
var owners = map[string]string{
	"github.com/tetratelabs/wazero":       "wasmhost",
	"github.com/google/pprof":             "wasmhost/profile",
	"github.com/hashicorp/raft":           "raftmeta",
	"go.etcd.io/bbolt":                    "raftmeta",
	"github.com/nats-io/nats-server/v2":   "platform/topics/embednats",
	"github.com/reeflective/readline":     "platform/tools/cli/lineeditor",
	"github.com/spf13/cobra":              "platform/tools/cli",
	"go.yaml.in/yaml/v3":                  "platform/plan/pipelinefile",
	"github.com/prometheus/client_golang": "platform/base/metrics",
	"github.com/aws/aws-sdk-go-v2":        "platform/store/blob/awsconfig",
	"github.com/Azure/azure-sdk-for-go":   "platform/store/blob/bucket",
	"github.com/colinmarc/hdfs/v2":        "platform/store/blob/hdfs",
	"github.com/jcmturner/gokrb5/v8":      "platform/base/kerberos",
	"github.com/minio/minio-go/v7":        "platform/store/blob/bucket",
	"github.com/twmb/franz-go":            "platform/connectors/kafka",
	"github.com/parquet-go/parquet-go":    "platform/record/format/parquet",
	"github.com/santhosh-tekuri":          "platform/record/format/jsonschema",
	"github.com/twmb/avro":                "platform/connectors/iceberg",
	"github.com/apache/iceberg-go":        "platform/connectors/iceberg",
	"github.com/jackc/pgx/v5/pgtype":      "platform/protocol/pgwire",
	"github.com/jackc/pgx/v5/pgconn":      "platform/connectors/postgres",
	"github.com/go-mysql-org/go-mysql":    "platform/connectors/mysql",
	"github.com/go-sql-driver/mysql":      "platform/connectors/mysql",
	"github.com/ncruces/go-sqlite3":       "platform/connectors/sqlite",
	"github.com/rabbitmq/amqp091-go":      "platform/connectors/rabbitmq",
	"github.com/redis/go-redis/v9":        "platform/connectors/redis",
	"github.com/eclipse/paho.golang":      "platform/connectors/mqtt",
	"golang.org/x/oauth2":                 "platform/store/blob/bucket",
	"github.com/coreos/go-oidc/v3":        "platform/protocol/signin",
	"github.com/evanw/esbuild":            "platform/tools/modulefile",
	"github.com/johannesboyne/gofakes3":   "platform/store/blob/s3test",
}

func TestImportsFollowTheArrows(t *testing.T) {
	eachImport(t, func(file, pkg, imported string, test bool) {
		if !strings.HasPrefix(imported, module) {
			return
		}
		to := strings.TrimPrefix(imported, module)
		if test && (strings.HasPrefix(to, "platform/") == strings.HasPrefix(pkg, "platform/") || to == "platform/base/testport" || to == "platform/base/testseed") {
			return // tests of the platform may bring its parts together
		}
		folder := longest(pkg, keys(rules))
		if folder == "" {
			return
		}
		if longest(to, rules[folder]) == "" {
			t.Errorf("%s: %s may not import %s; it may import %s", file, pkg, to, strings.Join(rules[folder], ", "))
		}
	})
}

func TestPlatformPackagesImportOnlyLowerLayers(t *testing.T) {
	eachImport(t, func(file, pkg, imported string, test bool) {
		to, ours := strings.CutPrefix(imported, module)
		if test || !ours || !strings.HasPrefix(pkg, "platform/") || !strings.HasPrefix(to, "platform/") {
			return
		}
		from, target := longest(pkg, layers), longest(to, layers)
		if from == "" || target == "" {
			t.Errorf("%s: %s or %s has no layer; add it to the list", file, pkg, to)
			return
		}
		if slices.Index(layers, target) > slices.Index(layers, from) {
			t.Errorf("%s: %s may not import %s, which is a higher layer", file, pkg, to)
		}
	})
}

func TestPureCoresImportNoOneElse(t *testing.T) {
	eachImport(t, func(file, pkg, imported string, test bool) {
		if test || !slices.Contains(pure, pkg) {
			return
		}
		if first, _, _ := strings.Cut(imported, "/"); strings.Contains(first, ".") && !strings.HasPrefix(imported, module) {
			t.Errorf("%s: %s is pure and may not import %s", file, pkg, imported)
		}
	})
}

// seconds are folders that need an engine for something that has nothing to do with its owner's work.
var seconds = map[string][]string{
	"github.com/tetratelabs/wazero": {"platform/proof/bench/programs/wazero"},                                 // the lower bound of a benchmark
	"github.com/aws/aws-sdk-go-v2":  {"platform/connectors/kinesis"},                                          // the Kinesis client
	"github.com/twmb/franz-go":      {"platform/connectors/shared/registry"},                                  // its schema registry client
	"github.com/evanw/esbuild":      {"platform/plan/sql/inline"},                                             // its JavaScript parser
	"go.yaml.in/yaml/v3":            {"platform/plan/statefunfile", "platform/tools/cli", "platform/migrate"}, // files with flags, and stored files
	"golang.org/x/oauth2":           {"platform/protocol/signin", "platform/connectors/shared/oauth"},         // sign-in, and client credentials
}

func TestOneFolderOwnsEachEngine(t *testing.T) {
	eachImport(t, func(file, pkg, imported string, test bool) {
		for engine, owner := range owners {
			if !test && within(imported, engine) && !within(pkg, owner) && longest(pkg, seconds[engine]) == "" {
				t.Errorf("%s: only %s may import %s", file, owner, engine)
			}
		}
	})
}

// eachImport visits every import of every Go file of this module.
func eachImport(t *testing.T, visit func(file, pkg, imported string, test bool)) {
	t.Helper()
	seen := 0
	err := filepath.WalkDir(".", func(file string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if d.IsDir() {
			name := d.Name()
			if file != "." && (strings.HasPrefix(name, ".") || name == "sdk" || name == "examples" || name == "testdata" || name == "node_modules" || name == "bin") {
				return filepath.SkipDir
			}
			if _, err := os.Stat(filepath.Join(file, "go.mod")); err == nil && file != "." {
				return filepath.SkipDir // a module of its own, such as a user's would be
			}
			return nil
		}
		if !strings.HasSuffix(file, ".go") {
			return nil
		}
		f, err := parser.ParseFile(token.NewFileSet(), file, nil, parser.ImportsOnly)
		if err != nil {
			return err
		}
		for _, imp := range f.Imports {
			name, err := strconv.Unquote(imp.Path.Value)
			if err != nil {
				return err
			}
			seen++
			visit(file, path.Dir(filepath.ToSlash(file)), name, strings.HasSuffix(file, "_test.go"))
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	if seen < 10 {
		t.Fatalf("only %d imports were seen: the walk is broken", seen)
	}
}

func longest(pkg string, folders []string) string {
	best := ""
	for _, f := range folders {
		if within(pkg, f) && len(f) > len(best) {
			best = f
		}
	}
	return best
}

func within(pkg, folder string) bool { return pkg == folder || strings.HasPrefix(pkg, folder+"/") }

func keys(m map[string][]string) []string {
	var out []string
	for k := range m {
		out = append(out, k)
	}
	return out
}

const connectorFolder = "platform/connectors"

var (
	// The packages and names of the connectors to other systems. The names nats and http are omitted,
	// because they are also protocols that Weir itself uses.
	externalPackages = []string{"elastic", "http", "iceberg", "jdbc", "kafka", "kinesis", "mqtt", "mysql", "nats", "postgres", "rabbitmq", "redis", "sqlite"}
	externalNames    = regexp.MustCompile(`^(-cdc|(upsert-)?kafka|(postgres|mysql|mariadb)(-cdc)?|jdbc|sqlite|iceberg|kinesis|redis|elasticsearch|opensearch|rabbitmq|mqtt)$`)
	// otherMeanings lists where those words do not select behavior by connector.
	otherMeanings = []string{
		"platform/migrate",                                                                                                     // describes what earlier releases have stored
		"platform/plan/statefunfile",                                                                                           // translates StateFun's Kafka and Kinesis components
		"platform/protocol/pgwire", "platform/plan/sql/dialect", "platform/tools/cli/server.go", "platform/server/postgres.go", // the PostgreSQL port
	}
)

// Other packages must ask a connector's descriptor, so that a new or custom connector requires no change to them.
func TestOnlyConnectorsNameExternalConnectors(t *testing.T) {
	eachFile(t, func(file string, f *ast.File) {
		if strings.HasSuffix(file, "_test.go") || !within(file, "platform") || within(file, connectorFolder) || within(file, "platform/record/connector") || longest(file, otherMeanings) != "" {
			return
		}
		ast.Inspect(f, func(n ast.Node) bool {
			if literal, ok := n.(*ast.BasicLit); ok && literal.Kind == token.STRING {
				text, _ := strconv.Unquote(literal.Value)
				pkg, isConnector := strings.CutPrefix(text, module+connectorFolder+"/")
				if externalNames.MatchString(text) || isConnector && slices.Contains(externalPackages, pkg) {
					t.Errorf("%s names the connector %s; declare a capability in its descriptor instead", file, literal.Value)
				}
			}
			return true
		})
	})
}
