package main

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"time"
)

const (
	watchInterval = 20 * time.Millisecond
	pollInterval  = 100 * time.Millisecond
)

var errKilled = errors.New("the process has exited or exceeded its memory limit")

// process is a server or a worker.
type process struct {
	config
	cmd     *exec.Cmd
	url     string
	peakMiB atomic.Int64
	exited  chan struct{}
}

// start runs weir until it is ready. If limited is true, it gets the limit as GOMEMLIMIT and is killed above it.
func start(ctx context.Context, c config, limited bool, args ...string) (*process, error) {
	p := &process{config: c, exited: make(chan struct{})}
	p.cmd = exec.CommandContext(ctx, c.binary, append(args, "--listen", "127.0.0.1:0", "--log-level", "error")...)
	p.cmd.Stderr = os.Stderr
	p.cmd.Env = append(os.Environ(), "AWS_ACCESS_KEY_ID="+minioUser, "AWS_SECRET_ACCESS_KEY="+minioPassword)
	if limited {
		p.cmd.Env = append(p.cmd.Env, fmt.Sprintf("GOMEMLIMIT=%dMiB", c.limitMiB))
	}
	out, err := p.cmd.StdoutPipe()
	if err == nil {
		err = p.cmd.Start()
	}
	if err != nil {
		return nil, err
	}
	for lines := bufio.NewScanner(out); p.url == "" && lines.Scan(); {
		_, rest, _ := strings.Cut(lines.Text(), "ready at ")
		p.url, _, _ = strings.Cut(rest, " ")
	}
	go func() {
		defer close(p.exited)
		_, _ = io.Copy(io.Discard, out)
		_ = p.cmd.Wait() // it is always killed
	}()
	if p.url == "" {
		return nil, errKilled
	}
	if limited {
		go p.watch(true)
	}
	return p, nil
}

// watch records the peak memory. If enforce is true, it kills the process above the limit.
func (p *process) watch(enforce bool) {
	for p.alive() {
		text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/statm", p.cmd.Process.Pid))
		var size, pages int64
		_, _ = fmt.Sscan(string(text), &size, &pages) // 0 once the process is gone
		resident := pages * int64(os.Getpagesize()) >> 20
		p.peakMiB.Store(max(p.peakMiB.Load(), resident))
		if enforce && resident > p.limitMiB {
			p.kill()
		}
		time.Sleep(watchInterval)
	}
}

// cpuSeconds returns the CPU time that the process has used.
func (p *process) cpuSeconds() float64 {
	const userTime, ticksPerSecond = 13, 100 // the field after it is the system time
	text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/stat", p.cmd.Process.Pid))
	var user, system float64
	if fields := strings.Fields(string(text)); len(fields) > userTime+1 {
		_, _ = fmt.Sscan(fields[userTime]+" "+fields[userTime+1], &user, &system)
	}
	return (user + system) / ticksPerSecond
}

// ioBytes returns the number of bytes that the process has read and written, in files and on sockets.
func (p *process) ioBytes() float64 {
	text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/io", p.cmd.Process.Pid))
	var read, written float64
	_, _ = fmt.Sscanf(string(text), "rchar: %f\nwchar: %f", &read, &written) // 0 once the process is gone
	return read + written
}

// metrics is a process's metrics in the Prometheus text format.
type metrics string

// metrics returns no metrics if the request fails.
func (p *process) metrics(ctx context.Context) metrics {
	text, _ := request(ctx, http.MethodGet, p.url+"/metrics", "")
	return metrics(text)
}

// highest returns the highest value of the series of a metric whose labels contain a string, or 0.
func (m metrics) highest(name, label string) (highest float64) {
	for line := range strings.Lines(string(m)) {
		if strings.HasPrefix(line, name+"{") && strings.Contains(line, label) {
			value, _ := strconv.ParseFloat(strings.TrimSpace(line[strings.LastIndexByte(line, ' '):]), 64)
			highest = max(highest, value)
		}
	}
	return highest
}

func (p *process) alive() bool {
	select {
	case <-p.exited:
		return false
	default:
		return true
	}
}

func (p *process) kill() {
	_ = p.cmd.Process.Kill() // it may have exited
	<-p.exited
}

// cli runs a client command against the process. An error contains the command's message.
func (p *process) cli(ctx context.Context, stdout io.Writer, args ...string) error {
	var stderr bytes.Buffer
	cmd := exec.CommandContext(ctx, p.binary, append([]string{"--server", p.url}, args...)...)
	cmd.Stdout, cmd.Stderr = stdout, &stderr
	if err := cmd.Run(); err != nil {
		_, message, _ := strings.Cut(stderr.String(), "error: ")
		return fmt.Errorf("%s (%w)", strings.Join(strings.Fields(message), " "), err)
	}
	return nil
}

func (p *process) apply(ctx context.Context, name, sql string) error {
	file := filepath.Join(p.dir, name+".sql")
	if err := os.WriteFile(file, []byte(sql), 0o600); err != nil {
		return err
	}
	return p.cli(ctx, nil, "pipeline", "apply", file, "-q")
}

// status is the part of a pipeline's status that is used here.
type status struct {
	Pipeline struct {
		State, Error string
		AsleepSince  string
		Restarts     int64 `json:",string"`
	}
	LastCheckpoint struct {
		Attempt int64 `json:",string"`
	}
	Operators []operatorStatus
	RecordsIn int64 `json:",string"`
}

type operatorStatus struct{ Operator, Kind string }

func (s *status) ended() bool { return s.Pipeline.State == "finished" || s.Pipeline.State == "failed" }

func (p *process) status(ctx context.Context, name string) (status, error) {
	var response struct{ Status status }
	body, err := request(ctx, http.MethodPost, p.url+"/weir.v1.PipelineService/GetPipeline", fmt.Sprintf(`{"name":%q}`, name))
	if err == nil {
		err = json.Unmarshal(body, &response)
	}
	return response.Status, err
}

func request(ctx context.Context, method, url, body string) ([]byte, error) {
	r, err := http.NewRequestWithContext(ctx, method, url, strings.NewReader(body))
	if err != nil {
		return nil, err
	}
	r.Header.Set("Content-Type", "application/json")
	response, err := http.DefaultClient.Do(r)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err == nil && response.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s: %s", response.Status, text)
	}
	return text, err
}

// await polls the status of a pipeline until done returns true.
func (p *process) await(ctx context.Context, name string, done func(status) bool) (status, error) {
	for {
		s, err := p.status(ctx, name)
		if err != nil || done(s) {
			return s, err
		}
		time.Sleep(5 * pollInterval)
	}
}
