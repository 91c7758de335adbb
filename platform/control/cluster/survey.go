package cluster

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/weirstream/weir/platform/base/backoff"
	"github.com/weirstream/weir/raftmeta"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// LevelHeader is the response header on HealthPath in which a process reports the newest catalog format that it
// supports.
const (
	LevelHeader = "Weir-Level"
	HealthPath  = "/healthz"
)

// Timeouts and limits of a survey.
const (
	surveyLimit    = 2 * time.Second // for one response
	surveyEvery    = 200 * time.Millisecond
	surveyAtOnce   = 32
	surveyPatience = Lease + 2*time.Second // by then a failed worker is no longer registered
	maxNamed       = 8                     // processes listed in an error
)

// SetLevelHeader adds this process's catalog format to a response.
func SetLevelHeader(h http.Header) { h.Set(LevelHeader, strconv.Itoa(catalog.Format)) }

// Survey asks every process in the cluster which catalog format it supports.
type Survey struct {
	Members func() ([]raftmeta.Member, error)
	View    func() *catalog.State
	Client  func() *http.Client
	Self    string // URL of this process, which is not asked
}

// OlderError rejects a catalog format that some processes do not support.
type OlderError struct{ Processes []string }

func (e *OlderError) Error() string {
	named := strings.Join(e.Processes[:min(len(e.Processes), maxNamed)], ", ")
	if more := len(e.Processes) - maxNamed; more > 0 {
		named += fmt.Sprintf(", and %d more", more)
	}
	return named
}

// Hint returns the suggested fix.
func (e *OlderError) Hint() string {
	return "upgrade these processes, controllers first; to remove a decommissioned controller, run: weir controller remove ID"
}

// Unwrap returns catalog.ErrOlder.
func (e *OlderError) Unwrap() error { return catalog.ErrOlder }

// process is a process to survey.
type process struct{ name, url string }

// Ask returns an *OlderError if a process does not support catalog.Format. An unresponsive process may
// have just failed, so Ask retries until that process is declared lost.
func (s *Survey) Ask(ctx context.Context) error {
	deadline := time.Now().Add(surveyPatience)
	for {
		list, err := s.processes()
		if err != nil {
			return err
		}
		refusals, silent := s.round(ctx, list)
		switch {
		case len(refusals) == 0:
			return nil
		case !silent || time.Now().After(deadline):
			return &OlderError{refusals}
		}
		if !backoff.Sleep(ctx, surveyEvery) {
			return errors.Join(&OlderError{refusals}, ctx.Err())
		}
	}
}

// processes lists the other controllers and workers. Gateways are omitted, because they neither store nor read the catalog.
func (s *Survey) processes() ([]process, error) {
	members, err := s.Members()
	if err != nil {
		return nil, err
	}
	view := s.View()
	var list []process
	for _, m := range members {
		p := process{name: "controller " + m.ID}
		if n, ok := view.Node(m.ID); ok {
			p.url = n.HTTPAddress
		}
		list = append(list, p)
	}
	for w := range view.Workers() {
		list = append(list, process{"worker " + w.ID, w.Address})
	}
	return slices.DeleteFunc(list, func(p process) bool { return p.url == s.Self }), nil
}

// round queries each process once. silent reports whether only unresponsive processes block the format.
func (s *Survey) round(ctx context.Context, list []process) (refusals []string, silent bool) {
	client := s.Client()
	defer client.CloseIdleConnections()
	answers := make([]string, len(list))
	lower := make([]bool, len(list))
	places := make(chan struct{}, surveyAtOnce)
	var wait sync.WaitGroup
	for i, p := range list {
		places <- struct{}{}
		wait.Go(func() {
			defer func() { <-places }()
			knows, err := askFormat(ctx, client, p.url)
			switch {
			case err != nil:
				answers[i] = fmt.Sprintf("%s is unreachable (%v)", p.name, err)
			case knows < catalog.Format:
				answers[i], lower[i] = fmt.Sprintf("%s at %s runs an earlier release", p.name, p.url), true
			}
		})
	}
	wait.Wait()
	refusals = slices.DeleteFunc(answers, func(a string) bool { return a == "" })
	return refusals, !slices.Contains(lower, true)
}

func askFormat(ctx context.Context, client *http.Client, url string) (int, error) {
	if url == "" {
		return 0, errors.New("its address is not known yet")
	}
	ctx, cancel := context.WithTimeout(ctx, surveyLimit)
	defer cancel()
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, url+HealthPath, nil)
	if err != nil {
		return 0, err
	}
	answer, err := client.Do(r)
	if err != nil {
		return 0, err
	}
	defer answer.Body.Close()
	_, _ = io.Copy(io.Discard, io.LimitReader(answer.Body, 1<<10)) // so that the connection can be used again
	format, _ := strconv.Atoi(answer.Header.Get(LevelHeader))      // 0 without the header
	return format, nil
}
