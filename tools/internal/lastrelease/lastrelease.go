// Package lastrelease finds the release with which tools/compat and tools/behavior compare the working tree.
package lastrelease

import (
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
)

// Find returns the commit of the last release of the repository in root, and the upgrade steps since then: the upgrade pages to which the
// working tree's changelog links above that release's heading.
func Find(root string) (commit, steps string, err error) {
	list, err := os.ReadFile(filepath.Join(root, "tools/compat/releases.txt"))
	if err != nil {
		return "", "", err
	}
	lines := strings.Split(strings.TrimSpace(string(list)), "\n")
	commit = lines[len(lines)-1]
	released, err := exec.Command("git", "-C", root, "show", commit+":CHANGELOG.md").CombinedOutput()
	if err != nil {
		return "", "", fmt.Errorf("this check needs the full git history: %w\n%s", err, released)
	}
	current, err := os.ReadFile(filepath.Join(root, "CHANGELOG.md"))
	if err != nil {
		return "", "", err
	}
	changes, err := changesSince(string(released), string(current))
	if err != nil {
		return "", "", err
	}
	steps, err = linkedSteps(os.DirFS(root), changes)
	return commit, steps, err
}

var upgradePage = regexp.MustCompile(`docs/upgrade/\d+\.md`)

// linkedSteps returns the text of the upgrade pages that changes links to.
func linkedSteps(files fs.FS, changes string) (string, error) {
	var pages []string
	for _, path := range upgradePage.FindAllString(changes, -1) {
		page, err := fs.ReadFile(files, path)
		if err != nil {
			return "", err
		}
		pages = append(pages, string(page))
	}
	return strings.Join(pages, "\n"), nil
}

// versionHeading matches a heading only as far as its version, because the rest gains the commit after the release.
var versionHeading = regexp.MustCompile(`\n## \S+ `)

// changesSince returns the sections of the current changelog that are above the first heading of the released one.
func changesSince(released, current string) (string, error) {
	heading := versionHeading.FindString(released)
	above, _, found := strings.Cut(current, heading)
	if heading == "" || !found {
		return "", fmt.Errorf("CHANGELOG.md lacks the last release's heading %q", strings.TrimSpace(heading))
	}
	_, changes, _ := strings.Cut(above, "\n## ")
	return changes, nil
}
