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

	"github.com/weirstream/weir/platform/base/auth"
)

// profileTimeout is how long the downloads can take in addition to the CPU profile's duration.
const profileTimeout = time.Minute

func (a *app) debugProfile() *cobra.Command {
	var dir string
	var duration time.Duration
	cmd := &cobra.Command{
		Use: "profile [PROCESS]", Short: "Save the CPU, heap and goroutine profiles of a server",
		Long: `Save cpu.pprof, heap.pprof and goroutine.pprof in a new directory, for go tool pprof.
PROCESS is the ID of a controller or worker. The default is the controller that
receives the request. This command requires the admin role.`,
		Example: "  weir debug profile\n  weir debug profile worker-2 --duration 1m --dir slow-join",
		Args:    atMostOne,
		RunE: a.call(func(cmd *cobra.Command, c *clients, args []string) error {
			if duration < time.Second || duration.Truncate(time.Second) > 10*time.Minute {
				return usageError(fmt.Errorf("invalid --duration %s", duration), "specify 1s to 10m")
			}
			dir := orDefault(dir, time.Now().Format("profile-20060102-150405"))
			if err := os.Mkdir(dir, 0o700); err != nil {
				return fail(ExitFailure, err, "use --dir to choose a new directory whose parent exists")
			}
			ctx, cancel := context.WithTimeout(cmd.Context(), duration+profileTimeout)
			defer cancel()
			query := "?" + url.Values{"process": args}.Encode()
			a.confirm("profiling for %s", duration.Truncate(time.Second))
			for _, p := range []struct{ file, path string }{
				{"cpu.pprof", "profile" + query + "&seconds=" + strconv.Itoa(int(duration.Seconds()))},
				{"heap.pprof", "heap" + query},
				{"goroutine.pprof", "goroutine" + query},
			} {
				if err := c.saveProfile(ctx, p.path, filepath.Join(dir, p.file)); err != nil {
					_ = os.Remove(dir) // fails if it contains a profile
					return fmt.Errorf("cannot save %s: %w", p.file, err)
				}
			}
			a.confirm("saved the profiles in %s", dir)
			return nil
		}),
	}
	cmd.Flags().StringVar(&dir, "dir", "", "directory to create (default: profile-DATE-TIME)")
	cmd.Flags().DurationVar(&duration, "duration", 30*time.Second, "duration of the CPU profile, up to 10m")
	return cmd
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
