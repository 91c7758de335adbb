package deploy

import (
	"context"
	"fmt"
	"slices"

	"github.com/weirstream/weir/platform/plan/frontend"
	"github.com/weirstream/weir/platform/plan/pipelinespec"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/platform/store/objects"
)

// checkCredentials rejects literal credentials, which read tokens and backups would expose. A credential that the
// pipeline or its savepoint has already stored causes a warning instead, because a rejection would hide nothing.
func (s *Service) checkCredentials(ctx context.Context, d *definition, savepoint string) error {
	found := d.script.Credentials()
	if len(found) == 0 {
		return nil
	}
	stored, err := s.storedCredentials(ctx, d, savepoint)
	if err != nil {
		return err
	}
	var problems []pipelinespec.Problem
	for _, c := range found {
		p := pipelinespec.Problem{
			Pos: c.Pos, Message: fmt.Sprintf("option %q contains a credential, which must not be stored in a pipeline as plain text", c.Option),
			Hint: "store the credential with weir secret set NAME, and replace it with ${secret:NAME}",
		}
		if slices.ContainsFunc(stored, func(old frontend.Credential) bool { return old.Value == c.Value }) {
			d.tolerated = append(d.tolerated, p)
		} else {
			problems = append(problems, p)
		}
	}
	if problems == nil {
		return nil
	}
	err = &pipelines.ProblemsError{Pipeline: d.name(), Problems: problems}
	d.submission.attributeProblems(err)
	return err
}

func (s *Service) storedCredentials(ctx context.Context, d *definition, savepoint string) ([]frontend.Credential, error) {
	var text []byte
	var err error
	if sp, ok := s.Catalog().Savepoint(savepoint); ok && sp.Namespace == d.namespace {
		text, err = s.ReadObject(ctx, objects.File(sp.Spec), sp.Spec)
	} else if d.old != nil {
		text, err = s.ReadObject(ctx, objects.File(d.old.Current.Spec), d.old.Current.Spec)
	}
	return frontend.Parse(nil, text).Credentials(), err
}
