package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/sync/errgroup"

	"github.com/weirstream/weir/platform/base/auth"
)

// profileTimeout is how long the downloads can take in addition to the CPU profile's duration.
const profileTimeout = time.Minute

const functionsProfile = "functions.pprof"

func (a *app) debugProfile() *cobra.Command {
	var dir, pipeline string
	var duration time.Duration
	cmd := &cobra.Command{
		Use: "profile [PROCESS]", Short: "Profile a server or the functions of a pipeline",
		Long: `Save profiles in a new directory, for go tool pprof.

With --pipeline, sample the functions of a running pipeline on all of its workers, save
functions.pprof, and print the hottest lines.

Otherwise, save cpu.pprof, heap.pprof, goroutine.pprof and functions.pprof of one
process, which requires the admin role. PROCESS is the ID of a controller or worker.
The default is the controller that receives the request.`,
		Example: "  weir debug profile --pipeline clicks --duration 10s\n  weir debug profile worker-2 --duration 1m --dir slow-join",
		Args:    atMostOne,
		RunE: a.call(func(cmd *cobra.Command, c *clients, args []string) (err error) {
			if duration < time.Second || duration.Truncate(time.Second) > 10*time.Minute {
				return usageError(fmt.Errorf("invalid --duration %s", duration), "specify 1s to 10m")
			}
			if pipeline != "" && len(args) > 0 {
				return usageError(errors.New("cannot combine --pipeline with a process"), "omit %s to profile the pipeline on all of its workers", args[0])
			}
			dir, duration := orDefault(dir, time.Now().Format("profile-20060102-150405")), duration.Truncate(time.Second)
			if err := os.Mkdir(dir, 0o700); err != nil {
				return fail(ExitFailure, err, "use --dir to choose a new directory whose parent exists")
			}
			defer func() {
				if err != nil {
					_ = os.Remove(dir) // fails if it contains a profile
				}
			}()
			ctx, cancel := context.WithTimeout(cmd.Context(), duration+profileTimeout)
			defer cancel()
			a.confirm("profiling for %s", duration)
			if pipeline != "" {
				p, err := c.profileFunctions(ctx, a.namespace, pipeline, duration)
				if err != nil {
					return err
				}
				return a.saveFunctionProfile(p, filepath.Join(dir, functionsProfile))
			}
			if err := c.saveProfiles(ctx, args, duration, dir); err != nil {
				return err
			}
			a.confirm("saved the profiles in %s", dir)
			return nil
		}),
	}
	cmd.Flags().StringVar(&pipeline, "pipeline", "", "profile the functions of this pipeline instead of a process")
	cmd.Flags().StringVar(&dir, "dir", "", "directory to create (default: profile-DATE-TIME)")
	cmd.Flags().DurationVar(&duration, "duration", 30*time.Second, "duration of the CPU profiles, up to 10m")
	return cmd
}

// saveProfiles downloads the profiles of a process concurrently.
func (c *clients) saveProfiles(ctx context.Context, process []string, duration time.Duration, dir string) error {
	query := "?" + url.Values{"process": process}.Encode()
	timed := query + "&seconds=" + strconv.Itoa(int(duration.Seconds()))
	var downloads errgroup.Group
	for file, path := range map[string]string{
		"cpu.pprof": "profile" + timed, functionsProfile: "functions" + timed, "heap.pprof": "heap" + query, "goroutine.pprof": "goroutine" + query,
	} {
		downloads.Go(func() error {
			if err := c.saveProfile(ctx, path, filepath.Join(dir, file)); err != nil {
				return fmt.Errorf("cannot save %s: %w", file, err)
			}
			return nil
		})
	}
	return downloads.Wait()
}

func (c *clients) saveProfile(ctx context.Context, path, file string) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, strings.TrimSuffix(c.url, "/")+auth.ProfilePath+path, nil)
	if err != nil {
		return err
	}
	response, err := c.http.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err != nil {
		return err
	}
	if response.StatusCode == http.StatusOK {
		return os.WriteFile(file, body, 0o600)
	}
	err = errors.New(orDefault(strings.TrimSpace(string(body[:min(len(body), maxNoticeBytes)])), response.Status))
	switch response.StatusCode {
	case http.StatusUnauthorized, http.StatusForbidden:
		return fail(ExitDenied, err, "pass an admin token with --token or WEIR_TOKEN")
	case http.StatusNotFound:
		return fail(ExitNotFound, err, "check the ID and the version with weir worker list or weir controller list")
	}
	return err
}
