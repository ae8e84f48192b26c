package main

import (
	"fmt"
	"io/fs"
	"maps"
	"regexp"
	"slices"
	"strings"
)

// A fact is a statement about an interface that a program can rely on. A loss is a fact of the release that is false of the working tree.
type fact struct {
	// text identifies the fact, such as "prune() takes after uuid".
	text string
	// parent is the text of a fact whose loss explains the loss of this one, such as that of an argument's function, or "".
	parent string
	// names are what an upgrade step must name, such as "prune" and "after".
	names []string
	// goPackage is the package of a Go name. The manual refers to "go doc" for its contents, so showing the package shows all its names.
	goPackage string
}

// lost returns the released facts that are not current, except those whose parent is lost too.
func lost(released, current []fact) []fact {
	missing := map[string]bool{}
	for _, f := range released {
		missing[f.text] = true
	}
	for _, f := range current {
		delete(missing, f.text)
	}
	return slices.DeleteFunc(slices.Clone(released), func(f fact) bool { return !missing[f.text] || missing[f.parent] })
}

// missingSteps applies the rule: if a section of the release's manual shows the names of a loss, then an entry of the upgrade page must
// have them too. It returns one message for each set of names that no entry has.
func missingSteps(losses []fact, manual []string, changes string) []string {
	entries := entryNames(changes)
	missing := map[string][]string{}
	for _, loss := range losses {
		if loss.shownIn(manual) && !together(entries, loss.names) {
			names := "`" + strings.Join(loss.names, "` with `") + "`"
			missing[names] = append(missing[names], loss.text)
		}
	}
	var messages []string
	for _, names := range slices.Sorted(maps.Keys(missing)) {
		slices.Sort(missing[names])
		messages = append(messages, fmt.Sprintf("%s (%s)", names, strings.Join(slices.Compact(missing[names]), "; ")))
	}
	return messages
}

func (f fact) shownIn(manual []string) bool {
	if f.goPackage != "" {
		return together(manual, []string{f.goPackage})
	}
	return together(manual, f.names)
}

// together reports whether one of the texts has all the names. Part of a longer name, flag or path does not count.
func together(texts, names []string) bool {
	for _, name := range names {
		whole := regexp.MustCompile(`(^|[^\w-])` + regexp.QuoteMeta(name) + `($|[^\w/-])`)
		texts = slices.DeleteFunc(slices.Clone(texts), func(text string) bool { return !strings.Contains(text, name) || !whole.MatchString(text) })
	}
	return len(texts) > 0
}

var (
	heading    = regexp.MustCompile(`\n##+ `)
	entryStart = regexp.MustCompile(`\n\n|\n *([-*|]|\d+\.) `)
	codeSpan   = regexp.MustCompile("`[^`]+`")
)

// entryNames returns the text in code formatting of each table row, list item and paragraph. Of a row it takes only the first cell, because
// the others name what to use instead.
func entryNames(changes string) []string {
	var entries []string
	for _, entry := range entryStart.Split(changes, -1) {
		changed, _, _ := strings.Cut(entry, " | ")
		entries = append(entries, strings.Join(codeSpan.FindAllString(changed, -1), " "))
	}
	return entries
}

// readManual returns the sections of README.md and of the pages in docs/.
func readManual(files fs.FS) ([]string, error) {
	var sections []string
	err := fs.WalkDir(files, ".", func(path string, _ fs.DirEntry, err error) error {
		inManual := path == "README.md" || strings.HasPrefix(path, "docs/") && strings.HasSuffix(path, ".md")
		if err != nil || !inManual {
			return err
		}
		page, err := fs.ReadFile(files, path)
		sections = append(sections, heading.Split(string(page), -1)...)
		return err
	})
	return sections, err
}
