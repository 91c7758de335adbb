package cli

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"time"

	"connectrpc.com/connect"
	"google.golang.org/protobuf/types/known/durationpb"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/wasmhost/profile"
)

// shownLines is the number of hottest lines that are printed.
const shownLines = 10

// profileFunctions samples the functions of a running pipeline.
func (c *clients) profileFunctions(ctx context.Context, namespace, pipeline string, d time.Duration) (*profile.Profile, error) {
	r, err := c.state.ProfileFunctions(ctx, connect.NewRequest(&weirv1.ProfileFunctionsRequest{Namespace: namespace, Pipeline: pipeline, Duration: durationpb.New(d)}))
	if err != nil {
		return nil, err
	}
	p := &profile.Profile{}
	for _, f := range r.Msg.GetFrames() {
		p.Frames = append(p.Frames, profile.Frame{Function: f.GetFunction(), File: f.GetFile(), Line: int(f.GetLine())})
	}
	for _, s := range r.Msg.GetSamples() {
		p.Samples = append(p.Samples, profile.Sample{Stack: s.GetStack(), Time: time.Duration(s.GetCpuNanoseconds())})
	}
	return p, nil
}

// saveFunctionProfile writes a profile to a file, and its hottest lines to standard error.
func (a *app) saveFunctionProfile(p *profile.Profile, file string) error {
	var encoded bytes.Buffer
	if err := p.WritePprof(&encoded); err != nil {
		return fmt.Errorf("encode the profile: %w", err)
	}
	if err := os.WriteFile(file, encoded.Bytes(), 0o600); err != nil {
		return fmt.Errorf("write the profile: %w", err)
	}
	total, lines := p.Total(), p.Lines()
	if total == 0 {
		a.confirm("the profile in %s is empty, because no function used a millisecond of CPU time", file)
		return nil
	}
	a.confirm("saved %s of the functions' CPU time in %s", total.Round(time.Millisecond), file)
	for _, l := range lines[:min(len(lines), shownLines)] {
		a.confirm("%5.1f%%  %s:%d  %s", 100*float64(l.Time)/float64(total), l.File, l.Line, l.Function)
	}
	return nil
}
