// Package hdfstest runs Hadoop's mini cluster for tests.
package hdfstest

import (
	_ "embed"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"github.com/weirstream/weir/platform/base/kerberos/kdctest"
	"github.com/weirstream/weir/platform/record/connector/connectortest"
)

var (
	//go:embed pom.xml
	pom []byte
	//go:embed Main.java
	launcher []byte
)

// Cluster is a mini cluster.
type Cluster struct {
	URL string   // of HDFS, with a final slash
	Dir string   // contains the files of the cluster, including those of containers
	Env []string // configures Hadoop's clients for YARN
}

// Start starts HDFS for one test and returns its URL. It skips the test unless WEIR_TEST_HDFS is set.
func Start(t *testing.T) string {
	t.Helper()
	skipUnlessEnabled(t)
	return start(t).URL
}

// StartDegraded is like Start, but one of three DataNodes has stopped, and the NameNode has not noticed.
func StartDegraded(t *testing.T) string {
	t.Helper()
	skipUnlessEnabled(t)
	return start(t, "degraded").URL
}

func skipUnlessEnabled(t *testing.T) {
	t.Helper()
	if os.Getenv("WEIR_TEST_HDFS") == "" {
		t.Skip("run go tool task test:hdfs")
	}
}

// StartWithYARN starts HDFS and YARN for one test. An application fails after liveness without a heartbeat.
func StartWithYARN(t *testing.T, liveness time.Duration) Cluster {
	t.Helper()
	return StartWithYARNNodes(t, liveness, 1)
}

// StartWithYARNNodes is like StartWithYARN, but starts the given number of NodeManagers.
func StartWithYARNNodes(t *testing.T, liveness time.Duration, nodes int) Cluster {
	t.Helper()
	if _, err := exec.LookPath("mvn"); err != nil && os.Getenv("CI") == "" {
		t.Skip("Maven is missing (go tool task tools installs it)")
	}
	return start(t, strconv.FormatInt(liveness.Milliseconds(), 10), strconv.Itoa(nodes))
}

// StartWithKerberos starts a secure cluster with a home directory for each user of the KDC. Without NodeManagers, it
// starts only HDFS.
func StartWithKerberos(t *testing.T, kdc kdctest.KDC, nodes int) Cluster {
	t.Helper()
	t.Setenv("HDFSTEST_KEYTAB", kdc.Keytab("services"))
	if nodes == 0 {
		return start(t)
	}
	return StartWithYARNNodes(t, 10*time.Minute, nodes)
}

func start(t *testing.T, args ...string) Cluster {
	t.Helper()
	dir, why := connectortest.Maven("hdfstest", pom, launcher)
	if why != "" {
		t.Fatal(why)
	}
	lib := filepath.Join(dir, "lib", "*")
	classes := filepath.Join(dir, "classes") + string(filepath.ListSeparator) + lib
	p, why := connectortest.Begin([]string{"java"}, nil,
		func(p *connectortest.Process) *exec.Cmd {
			java := exec.Command("java", "-Xmx512m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "--add-opens=java.base/java.lang=ALL-UNNAMED",
				"-cp", classes+string(filepath.ListSeparator)+p.Dir, // NodeManagers read the generated core-site.xml
				"Main", p.Dir, strconv.Itoa(int(p.Port)))
			java.Dir, java.Args = p.Dir, append(java.Args, args...)
			return java
		},
		func(p *connectortest.Process) error {
			_, err := os.Stat(filepath.Join(p.Dir, "ready"))
			return err
		})
	if why != "" {
		t.Fatal(why)
	}
	t.Cleanup(p.End)
	return Cluster{URL: "hdfs://" + p.Address() + "/", Dir: p.Dir, Env: []string{"HADOOP_CONF_DIR=" + p.Dir, "HADOOP_CLASSPATH=" + lib}}
}
