package modulefile

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/weirstream/weir/abi"
	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/manifest"
	"github.com/weirstream/weir/platform/base/auth/secrets"
	"github.com/weirstream/weir/platform/store/modules/bundle"
	"github.com/weirstream/weir/sdk"
)

const (
	// processStartTimeout includes the script's imports.
	processStartTimeout = 2 * time.Minute
	// maxStartOutput is how much of a process's output explains why it has not started.
	maxStartOutput = 8 << 10
)

// Process is a script that runs outside the sandbox, on this machine and as this user. Only commands start one, never a server.
type Process struct {
	// Module is what to push, so that pipelines call this process.
	Module []byte
	// Models are the assets to push with it, because the host evaluates them.
	Models []frame.Asset

	fields map[string]json.RawMessage // of the manifest
	cmd    *exec.Cmd
	input  io.Closer // the process exits when it is closed
	sdk    string
}

// StartProcess serves the functions of a script with the SDK of this program. The caller must close the process.
func StartProcess(ctx context.Context, script string) (_ *Process, err error) {
	l, isScript := languages[filepath.Ext(script)]
	if !isScript {
		return nil, fmt.Errorf("%s cannot run in a process, because it is not a Python, TypeScript or JavaScript file", script)
	}
	source, err := os.ReadFile(script)
	if err != nil {
		return nil, err
	}
	p := &Process{}
	defer func() {
		if err != nil {
			err = errors.Join(fmt.Errorf("cannot start %s in a process: %w", script, err), p.Close())
		}
	}()
	ctx, cancel := context.WithTimeout(ctx, processStartTimeout)
	defer cancel()
	at := manifest.Process{Token: rand.Text(), Local: true}
	if at.URL, err = p.start(ctx, l, script, at.Token); err != nil {
		return nil, err
	}
	if err := p.describe(ctx, at); err != nil {
		return nil, err
	}
	p.fields["source"] = fmt.Appendf(nil, `"%x"`, sha256.Sum256(source)) // an edited script is a new version
	if p.Module, err = p.moduleAt(at); err != nil {
		return nil, err
	}
	return p, p.readModels(script)
}

// readModels skips an invalid name, which the push rejects.
func (p *Process) readModels(script string) error {
	var functions []manifest.Function
	if err := json.Unmarshal(p.fields["functions"], &functions); err != nil {
		return fmt.Errorf("read its manifest: %w", err)
	}
	for _, f := range functions {
		for _, entry := range f.Models {
			name, _ := manifest.SplitModel(entry)
			if bundle.CheckName(name) != nil || slices.ContainsFunc(p.Models, func(a frame.Asset) bool { return a.Name == name }) {
				continue
			}
			data, err := os.ReadFile(filepath.Join(filepath.Dir(script), bundle.FolderName, name))
			if err != nil {
				return err
			}
			p.Models = append(p.Models, frame.Asset{Name: name, Data: data})
		}
	}
	return nil
}

// ReadForProcess returns the module of a script that the given process serves. It runs the script to obtain its manifest.
func ReadForProcess(ctx context.Context, script string, at manifest.Process) ([]byte, []frame.Asset, error) {
	if !secrets.HasRef(at.Token) {
		return nil, nil, errors.New("a process requires a token in the form ${secret:NAME}; store its value with weir secret set NAME")
	}
	p, err := StartProcess(ctx, script)
	if err != nil {
		return nil, nil, err
	}
	module, err := p.moduleAt(at)
	return module, p.Models, errors.Join(err, p.Close())
}

func (p *Process) moduleAt(at manifest.Process) (_ []byte, err error) {
	if p.fields["process"], err = json.Marshal(at); err != nil {
		return nil, err
	}
	return json.Marshal(p.fields)
}

// start returns the URL that the process prints when it is ready.
func (p *Process) start(ctx context.Context, l language, script, token string) (url string, err error) {
	sources, err := fs.Sub(sdk.Sources, l.sdk)
	if err != nil {
		return "", err
	}
	if p.sdk, err = os.MkdirTemp("", "weir-sdk-"); err != nil {
		return "", err
	}
	if err := os.CopyFS(p.sdk, sources); err != nil {
		return "", err
	}
	if script, err = filepath.Abs(script); err != nil {
		return "", err
	}
	cmd, err := l.serve(script, p.sdk)
	if err != nil {
		return "", err
	}
	problems := &startOutput{}
	cmd.Args = append(cmd.Args, script, "--listen", "127.0.0.1:0", "--attached")
	cmd.Env, cmd.Dir, cmd.Stderr = append(cmd.Environ(), "WEIR_FUNCTION_TOKEN="+token), filepath.Dir(script), problems
	cmd.WaitDelay = time.Second // a program that the script has started can keep the pipes open
	if p.input, err = cmd.StdinPipe(); err != nil {
		return "", err
	}
	output, err := cmd.StdoutPipe()
	if err != nil {
		return "", err
	}
	if err := cmd.Start(); err != nil {
		return "", err
	}
	p.cmd = cmd
	defer context.AfterFunc(ctx, func() { _ = cmd.Process.Kill() })()
	line, err := bufio.NewReader(output).ReadString('\n')
	if err != nil {
		p.cmd, err = nil, cmp.Or(cmd.Wait(), err)
		return "", fmt.Errorf("%w\n%s", cmp.Or(ctx.Err(), err), bytes.TrimSpace(problems.release()))
	}
	_, _ = os.Stderr.Write(problems.release())
	return strings.TrimSpace(line), nil
}

func (p *Process) describe(ctx context.Context, at manifest.Process) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, at.URL+"/manifest", nil)
	if err != nil {
		return err
	}
	request.Header.Set("Authorization", "Bearer "+at.Token)
	response, err := (&http.Transport{DisableKeepAlives: true}).RoundTrip(request) // without a proxy
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if err := json.NewDecoder(io.LimitReader(response.Body, abi.MaxManifestBytes)).Decode(&p.fields); err != nil {
		return fmt.Errorf("read its manifest: %w", err)
	}
	return nil
}

// Close stops the process.
func (p *Process) Close() error {
	if p.cmd != nil {
		_ = p.input.Close()
		_ = p.cmd.Wait() // an interrupt has also reached the process
	}
	return os.RemoveAll(p.sdk)
}

// startOutput keeps the end of what a process writes while it starts, and passes on the rest.
type startOutput struct {
	mu      sync.Mutex
	kept    []byte
	started bool
}

func (o *startOutput) Write(b []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.started {
		return os.Stderr.Write(b)
	}
	o.kept = append(o.kept, b...)
	o.kept = o.kept[max(0, len(o.kept)-maxStartOutput):]
	return len(b), nil
}

func (o *startOutput) release() []byte {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.started = true
	return o.kept
}

func servePython(script, sdk string) (*exec.Cmd, error) {
	python := "python3"
	for _, name := range pythons(script) {
		if _, err := exec.LookPath(name); err == nil {
			python = name
			break
		}
	}
	cmd := exec.Command(python, "-P", "-m", "weir.serve") //nolint:noctx // Close ends it
	cmd.Env = append(os.Environ(), "PYTHONPATH="+strings.Join(append([]string{sdk}, filepath.SplitList(os.Getenv("PYTHONPATH"))...), string(filepath.ListSeparator)))
	return cmd, nil
}

// serveJavaScript translates the script as it would for the sandbox, because Node.js cannot derive columns from types.
func serveJavaScript(script, sdk string) (*exec.Cmd, error) {
	code, err := Code(script)
	if err != nil {
		return nil, err
	}
	file := filepath.Join(sdk, "script.mjs")
	return exec.Command("node", filepath.Join(sdk, "src", "serve", "main.js"), "--code", file), os.WriteFile(file, code, 0o600) //nolint:noctx // Close ends it
}
