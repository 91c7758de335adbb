package main

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// source describes the source code of a release.
type source struct {
	// version comes from the commit's tag, such as 1.2.3 or 1.3.0-rc.1. Later commits add their distance from the tag:
	// 1.2.3+14.0123456789. Without a tag, the base version is the newest one in the changelog.
	version string
	commit  string
	when    time.Time // the commit time, used for every file
	changed bool
}

var versionTag = regexp.MustCompile(`^v\d+\.\d+\.\d+(-[0-9A-Za-z]+(\.[0-9A-Za-z]+)*)?$`)

func sourceOf(ctx context.Context, root string) (s source, err error) {
	if shallow, err := git(ctx, root, "rev-parse", "--is-shallow-repository"); err != nil {
		return s, err
	} else if shallow == "true" {
		return s, errors.New("the version is derived from the git history, but this clone is shallow: run git fetch --unshallow --tags")
	}
	head, err := git(ctx, root, "log", "-1", "--format=%H %ct")
	if err != nil {
		return s, err
	}
	commit, seconds, _ := strings.Cut(head, " ")
	unix, err := strconv.ParseInt(seconds, 10, 64)
	if err != nil {
		return s, fmt.Errorf("cannot read the time of commit %s: %w", commit, err)
	}
	s.commit, s.when = commit, time.Unix(unix, 0).UTC()
	status, err := git(ctx, root, "status", "--porcelain")
	if err != nil {
		return s, err
	}
	s.changed = status != ""
	tag, err := git(ctx, root, "describe", "--tags", "--abbrev=0", "--match=v[0-9]*")
	after := []string{"rev-list", "--count", "HEAD"}
	if err == nil { // only git's message distinguishes a missing tag from other failures, which the next call reports
		after = append(after, "^"+tag)
	} else if tag, err = newestVersion(root); err != nil {
		return s, err
	}
	if !versionTag.MatchString(tag) {
		return s, fmt.Errorf("tag %s is not a valid version; expected a form such as v1.2.3 or v1.2.3-rc.1", tag)
	}
	count, err := git(ctx, root, after...)
	if err != nil {
		return s, err
	}
	s.version = strings.TrimPrefix(tag, "v")
	var more []string
	if count != "0" {
		more = append(more, count, commit[:10])
	}
	if s.changed {
		more = append(more, "changed")
	}
	if len(more) > 0 {
		s.version += "+" + strings.Join(more, ".")
	}
	return s, nil
}

func git(ctx context.Context, root string, args ...string) (string, error) {
	cmd := exec.CommandContext(ctx, "git", args...)
	cmd.Dir = root
	cmd.Env = append(cmd.Environ(), "TZ=UTC", "LC_ALL=C")
	out, err := cmd.Output()
	if err != nil {
		var exit *exec.ExitError
		if errors.As(err, &exit) {
			err = fmt.Errorf("%w: %s", err, strings.TrimSpace(string(exit.Stderr)))
		}
		return "", fmt.Errorf("git %s: %w", args[0], err)
	}
	return strings.TrimSpace(string(out)), nil
}
