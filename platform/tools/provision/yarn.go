package provision

import (
	"bufio"
	"cmp"
	"context"
	"embed"
	"fmt"
	"io"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/weirstream/weir/platform/base/kerberos"
	"github.com/weirstream/weir/platform/base/shellquote"
)

//go:embed ApplicationMaster.java Kerberos.java NodeExclusion.java
var masterSources embed.FS

const (
	// masterTimeout limits the wait for an answer of the application master. The first answer follows the upload of the
	// executable and the submission of the application.
	masterTimeout = 5 * time.Minute
	// masterExitTimeout limits how long the application master takes to end its application.
	masterExitTimeout = 30 * time.Second
)

// YARN is a Launcher that runs each worker in a container of one YARN application. Its application master is a child
// process, which Open compiles against the installed Hadoop. If that process exits, the next call starts a new application.
type YARN struct {
	Name, Queue      string // of the application
	MemoryMiB, Cores int    // of a container
	Executable       string // the weir binary, which is copied to the containers
	// WorkerArgs and WorkerEnv are passed to weir worker.
	WorkerArgs []string
	WorkerEnv  map[string]string
	Getenv     func(string) string
	Stderr     io.Writer // receives the messages of the application master

	dir, classpath string
	master         *exec.Cmd // nil unless it runs
	commands       io.WriteCloser
	answers        *bufio.Scanner
}

// Open compiles the application master. The caller must call Close, even after an error.
func (y *YARN) Open(ctx context.Context) (err error) {
	if y.classpath = y.Getenv("HADOOP_CLASSPATH"); y.classpath == "" {
		out, err := exec.CommandContext(ctx, "hadoop", "classpath").Output()
		if err != nil {
			return fmt.Errorf("HADOOP_CLASSPATH is not set, and hadoop classpath failed: %w", err)
		}
		y.classpath = strings.TrimSpace(string(out))
	}
	if y.dir, err = os.MkdirTemp("", "weir-yarn-"); err != nil {
		return err
	}
	parts := slices.DeleteFunc([]string{y.dir, y.Getenv("HADOOP_CONF_DIR"), y.classpath}, func(part string) bool { return part == "" })
	y.classpath = strings.Join(parts, string(filepath.ListSeparator))
	if err := os.CopyFS(y.dir, masterSources); err != nil {
		return err
	}
	source := filepath.Join(y.dir, "ApplicationMaster.java")
	if out, err := exec.CommandContext(ctx, y.javaTool("javac"), "-J-XX:TieredStopAtLevel=1", "-proc:none", "-cp", y.classpath, "-sourcepath", y.dir, source).CombinedOutput(); err != nil {
		return fmt.Errorf("cannot compile the application master: %w\n%.1000s", err, out)
	}
	return nil
}

func (y *YARN) javaTool(name string) string {
	if home := y.Getenv("JAVA_HOME"); home != "" {
		return filepath.Join(home, "bin", name)
	}
	return name
}

func (y *YARN) scriptPath() string { return filepath.Join(y.dir, "worker.sh") }

// script returns the script that a container runs with the worker's ID and host name. It contains the user's arguments
// and variables because YARN would expand them in a container's command, and copy them to its logs.
func (y *YARN) script() []byte {
	var text []byte
	for _, name := range slices.Sorted(maps.Keys(y.WorkerEnv)) {
		text = fmt.Appendf(text, "export %s\n", shellquote.Word(name+"="+y.WorkerEnv[name]))
	}
	text = fmt.Appendf(text, `exec ./weir worker --id "$1" --listen "$2:0" --data-dir "$PWD/data" --memory-limit %dMiB`, y.MemoryMiB)
	for _, arg := range y.WorkerArgs {
		text = append(text, " "+shellquote.Word(arg)...)
	}
	return append(text, '\n')
}

// List implements Launcher. It includes the workers that wait for a container.
func (y *YARN) List(ctx context.Context) ([]string, error) { return y.send(ctx, "list") }

// Start implements Launcher.
func (y *YARN) Start(ctx context.Context, id string) error {
	_, err := y.send(ctx, "start "+id)
	return err
}

// Stop implements Launcher.
func (y *YARN) Stop(ctx context.Context, id string) error {
	_, err := y.send(ctx, "stop "+id)
	return err
}

// send sends a command to the application master, and returns the IDs of all workers.
func (y *YARN) send(ctx context.Context, command string) ([]string, error) {
	if y.master == nil {
		if err := y.startMaster(); err != nil {
			return nil, fmt.Errorf("cannot start the application master: %w", err)
		}
	}
	ctx, cancel := context.WithTimeoutCause(ctx, masterTimeout, fmt.Errorf("no answer within %s", masterTimeout))
	defer cancel()
	answered, answers := make(chan []string, 1), y.answers
	go func() {
		for answers.Scan() {
			if words := strings.Fields(answers.Text()); len(words) > 0 && words[0] == "ok" { // the JVM can print warnings
				answered <- words[1:]
				return
			}
		}
		close(answered)
	}()
	_, _ = fmt.Fprintln(y.commands, command) // if the master has exited, its output ends too
	select {
	case ids, ok := <-answered:
		if ok {
			return ids, nil
		}
	case <-ctx.Done():
	}
	return nil, fmt.Errorf("the application master has stopped: %w", cmp.Or(context.Cause(ctx), y.stopMaster(), io.EOF))
}

// kerberosProperties returns the JVM options that pass the identity of this process to Hadoop's client.
func (y *YARN) kerberosProperties() (options []string, err error) {
	if config := y.Getenv("KRB5_CONFIG"); config != "" {
		options = append(options, "-Djava.security.krb5.conf="+config)
	}
	id := kerberos.ProcessIdentity(y.Getenv)
	if id.KeytabFile == "" {
		return options, nil
	}
	principal, err := id.KeytabPrincipal()
	return append(options, "-Dweir.keytab="+id.KeytabFile, "-Dweir.principal="+principal), err
}

func (y *YARN) startMaster() error {
	properties, err := y.kerberosProperties()
	if err != nil {
		return err
	}
	if err := os.WriteFile(y.scriptPath(), y.script(), 0o600); err != nil { // the master deletes it after the upload
		return err
	}
	master := exec.Command(y.javaTool("java"), "-Xmx256m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-cp", y.classpath, "ApplicationMaster",
		y.Name, y.Queue, strconv.Itoa(y.MemoryMiB), strconv.Itoa(y.Cores), y.Executable, y.scriptPath())
	master.Args, master.Stderr = slices.Insert(master.Args, 1, properties...), y.Stderr
	if y.commands, err = master.StdinPipe(); err != nil {
		return err
	}
	answers, err := master.StdoutPipe()
	if err != nil {
		return err
	}
	if err := master.Start(); err != nil {
		return err
	}
	y.master, y.answers = master, bufio.NewScanner(answers)
	y.answers.Buffer(nil, maxListBytes)
	return nil
}

// stopMaster ends the application. A master that is still connecting does not read its input, so it also gets a signal.
func (y *YARN) stopMaster() error {
	master := y.master
	if master == nil {
		return nil
	}
	y.master = nil
	_ = y.commands.Close()
	_ = master.Process.Signal(syscall.SIGTERM) // it may have exited
	defer time.AfterFunc(masterExitTimeout, func() { _ = master.Process.Kill() }).Stop()
	return master.Wait()
}

// Close ends the application, which stops all workers.
func (y *YARN) Close() error {
	_ = y.stopMaster() // the signal determines its status, and it has reported its own errors
	return os.RemoveAll(y.dir)
}
