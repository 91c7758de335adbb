package cli

import (
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"

	"github.com/spf13/cobra"
)

// manualPage is a page of the manual.
type manualPage struct {
	name, title, text string
}

func (a *app) docsCommand() *cobra.Command {
	return &cobra.Command{
		Use: "docs [TOPIC]", Short: "Show a page of the manual",
		Long: "Show a page of the manual of this version, as Markdown. The command works offline.\n" +
			"TOPIC is the name of a page, with or without its directory, or a part of its title.\n" +
			"If several pages match, or you omit TOPIC, the command lists the pages. If no name\n" +
			"or title matches, it lists the pages whose text contains TOPIC.",
		Example: "  weir docs\n  weir docs backfill\n  weir docs sql/windows | less\n  weir docs on_data_lost",
		Args:    atMostOne,
		RunE: func(_ *cobra.Command, args []string) error {
			pages, err := readManual(a.env.Manual)
			if err != nil {
				return fmt.Errorf("read the manual: %w", err)
			}
			if len(args) > 0 {
				if pages = findPages(pages, args[0]); len(pages) == 0 {
					return fail(ExitNotFound, fmt.Errorf("no page of the manual mentions %q", args[0]), "weir docs lists all pages")
				}
			}
			if len(pages) == 1 {
				_, err = fmt.Fprint(a.env.Stdout, pages[0].text)
				return err
			}
			t := newTable("TOPIC", "TITLE")
			for _, p := range pages {
				t.row(p.name, p.title)
			}
			return t.print(a.env.Stdout, a.out())
		},
	}
}

// readManual returns the pages of all sections. The overview of a section has the section's name.
func readManual(manual fs.FS) ([]manualPage, error) {
	files, err := fs.Glob(manual, "*/*.md")
	if err != nil {
		return nil, err
	}
	pages := make([]manualPage, len(files))
	for i, file := range files {
		text, err := fs.ReadFile(manual, file)
		if err != nil {
			return nil, err
		}
		_, title, _ := strings.Cut(string(text), "# ")
		title, _, _ = strings.Cut(title, "\n")
		pages[i] = manualPage{strings.TrimSuffix(strings.TrimSuffix(file, ".md"), "/README"), title, string(text)}
	}
	return pages, nil
}

// findPages returns the best matches of a topic.
func findPages(pages []manualPage, topic string) []manualPage {
	topic = strings.TrimSuffix(strings.ToLower(topic), ".md")
	for _, matches := range []func(manualPage) bool{
		func(p manualPage) bool { return p.name == topic },
		func(p manualPage) bool { return path.Base(p.name) == topic },
		func(p manualPage) bool { return strings.Contains(strings.ToLower(p.name+" "+p.title), topic) },
		func(p manualPage) bool { return strings.Contains(strings.ToLower(p.text), topic) },
	} {
		if found := slices.DeleteFunc(slices.Clone(pages), func(p manualPage) bool { return !matches(p) }); len(found) > 0 {
			return found
		}
	}
	return nil
}
