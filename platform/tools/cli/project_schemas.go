package cli

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	projects "github.com/weirstream/weir/platform/plan/project"
	"github.com/weirstream/weir/platform/record/connector"
)

// schemasFile contains the columns that the tables of a project leave to external systems.
const schemasFile = projectTests + "/schemas.json"

// recordedSchemas is the contents of schemasFile, by projects.SchemaName.
type recordedSchemas map[string]projects.Schema

func (a *app) readSchemas(path string) (recordedSchemas, error) {
	all := recordedSchemas{}
	if _, err := os.Stat(path); errors.Is(err, fs.ErrNotExist) {
		return all, nil
	}
	text, err := a.readText(path, maxTestBytes)
	if err != nil {
		return nil, err
	}
	if err := json.Unmarshal(text, &all); err != nil || all == nil {
		return nil, fail(ExitRefused, fmt.Errorf("%s is not a JSON object of schemas", path), "delete the file, and run weir test --record-schemas")
	}
	return all, nil
}

// describe implements sqlfile.Describer.
func (all recordedSchemas) describe(kind string, options json.RawMessage) (connector.Description, error) {
	name := projects.SchemaName(kind, options)
	s, ok := all[name]
	if !ok {
		return connector.Description{}, fmt.Errorf("%s has no schema for %q; declare the columns, or run weir test --record-schemas", schemasFile, name)
	}
	return s.Description()
}

// record replaces a schema with the one that the server reads.
func (all recordedSchemas) record(ctx context.Context, c *clients, namespace, kind string, options json.RawMessage) error {
	r, err := c.connectors.DescribeSource(ctx, connect.NewRequest(&weirv1.DescribeSourceRequest{Namespace: namespace, Connector: kind, OptionsJson: string(options)}))
	if err != nil {
		return c.reachable(ctx, err)
	}
	var s projects.Schema
	err = json.Unmarshal([]byte(r.Msg.GetSchemaJson()), &s)
	all[projects.SchemaName(kind, options)] = s
	return err
}

// recordSchemas plans a project with the schemas that a server reads, and stores them. Other entries of the file remain, because
// they can belong to other environments.
func (a *app) recordSchemas(ctx context.Context, o ProjectTestOptions, all recordedSchemas, path string) (ProjectTester, error) {
	c, err := a.connect()
	if err != nil {
		return nil, err
	}
	o.Describe = func(kind string, options json.RawMessage) (connector.Description, error) {
		if err := all.record(ctx, c, a.namespace, kind, options); err != nil {
			return connector.Description{}, err
		}
		return all.describe(kind, options)
	}
	tester, err := a.env.Local.OpenProject(ctx, o)
	if err != nil {
		return nil, err
	}
	text, err := json.MarshalIndent(all, "", "  ")
	if err == nil {
		err = os.WriteFile(path, append(text, '\n'), 0o644) //nolint:gosec // it is a source file of the project
	}
	if err != nil {
		return nil, errors.Join(err, tester.Close())
	}
	a.confirm("%s contains %s", path, many(uint64(len(all)), "schema"))
	return tester, nil
}
