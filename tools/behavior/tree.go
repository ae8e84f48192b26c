package main

import (
	"archive/tar"
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"strings"

	"golang.org/x/mod/modfile"
)

// tree is a directory that combines the working tree's code with a release's checks: its integration tests, examples, Python and Node
// packages, and documentation.
type tree string

const (
	internalImport = `"github.com/pgqueue/pgqueue/internal/`
	// releasedInternal is the subdirectory of internal/ to which the release's own internal packages are copied. The release's checks
	// import those copies, so that they do not depend on the working tree's internal packages.
	releasedInternal = "released/"
)

// isCheck reports whether a file belongs to the integration tests, the examples, the Python and Node packages that they import, or the
// documentation. These files are taken from the release rather than from the working tree.
func isCheck(file string) bool {
	top, _, nested := strings.Cut(file, "/")
	return top == "integration" || top == "examples" || top == "clients" || top == "docs" || !nested && path.Ext(file) == ".md"
}

func (t tree) assemble(root, release string) error {
	if err := t.addWorkingTree(root); err != nil {
		return err
	}
	archive, err := output(root, "git", "archive", release)
	if err != nil {
		return fmt.Errorf("this check needs the full git history: %w", err)
	}
	for files := tar.NewReader(bytes.NewReader(archive)); ; {
		header, err := files.Next()
		if errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
		if header.Typeflag == tar.TypeSymlink && isCheck(header.Name) {
			if err := t.link(header.Name, header.Linkname); err != nil {
				return err
			}
		}
		if header.Typeflag != tar.TypeReg {
			continue
		}
		content, err := io.ReadAll(files)
		if err != nil {
			return err
		}
		if err := t.addReleased(header.Name, content, header.FileInfo().Mode()); err != nil {
			return fmt.Errorf("%s: %w", header.Name, err)
		}
	}
}

func (t tree) addWorkingTree(root string) error {
	list, err := output(root, "git", "ls-files", "-z", "--cached", "--others", "--exclude-standard")
	if err != nil {
		return err
	}
	for file := range strings.SplitSeq(strings.TrimSuffix(string(list), "\x00"), "\x00") {
		if err := t.addCurrent(root, file); err != nil {
			return err
		}
	}
	return nil
}

func (t tree) addCurrent(root, file string) error {
	info, err := os.Stat(filepath.Join(root, file))
	switch {
	case errors.Is(err, fs.ErrNotExist): // git still lists a file whose deletion has not been staged
		return nil
	case err != nil:
		return err
	case strings.HasPrefix(file, referenceExamples):
		// The release's generator of the SQL reference needs an example for every function, including functions added after the release. So
		// write a placeholder for each example in the working tree. addReleased later overwrites the placeholders for which the release has
		// an example.
		return t.write(file, []byte("select 1;\n"), info.Mode())
	case isCheck(file):
		return nil
	}
	content, err := os.ReadFile(filepath.Join(root, file))
	if err != nil {
		return err
	}
	return t.write(file, content, info.Mode())
}

func (t tree) addReleased(file string, content []byte, mode fs.FileMode) error {
	if path.Ext(file) == ".go" {
		content = bytes.ReplaceAll(content, []byte(internalImport), []byte(internalImport+releasedInternal))
	}
	if rest, found := strings.CutPrefix(file, "internal/"); found {
		return t.write("internal/"+releasedInternal+rest, content, mode)
	}
	if strings.HasPrefix(file, referenceExamples) {
		if _, err := os.Stat(t.path(file)); errors.Is(err, fs.ErrNotExist) {
			return nil // the function has been removed, and the generator rejects an example without a function
		}
	}
	switch {
	case isCheck(file):
		return t.write(file, content, mode)
	case file == "go.mod":
		return t.addRequirements(content)
	case file == "go.sum":
		current, err := os.ReadFile(t.path(file))
		if err != nil {
			return err
		}
		return t.write(file, append(current, content...), mode)
	}
	return nil
}

// addRequirements adds to the tree's go.mod the modules that the release's go.mod (releasedText) requires and the working tree has dropped.
func (t tree) addRequirements(releasedText []byte) error {
	currentText, err := os.ReadFile(t.path("go.mod"))
	if err != nil {
		return err
	}
	current, err := modfile.Parse("go.mod", currentText, nil)
	if err != nil {
		return err
	}
	released, err := modfile.Parse("go.mod", releasedText, nil)
	if err != nil {
		return err
	}
	required := map[string]bool{}
	for _, r := range current.Require {
		required[r.Mod.Path] = true
	}
	for _, r := range released.Require {
		if !required[r.Mod.Path] {
			current.AddNewRequire(r.Mod.Path, r.Mod.Version, r.Indirect)
		}
	}
	return t.write("go.mod", modfile.Format(current.Syntax), 0o644)
}

// apply edits the release's checks as the listed differences say.
func (t tree) apply(listed []difference) error {
	for _, d := range listed {
		if !isCheck(d.File) {
			return fmt.Errorf("the listed difference in %s is not in a check", d.File)
		}
		text, err := os.ReadFile(t.path(d.File))
		if err != nil {
			return err
		}
		if n := strings.Count(string(text), d.Old); n != 1 {
			return fmt.Errorf("the release's %s has %q %d times, want once", d.File, d.Old, n)
		}
		if err := t.write(d.File, []byte(strings.Replace(string(text), d.Old, d.New, 1)), 0o644); err != nil { // the file keeps its mode
			return err
		}
	}
	return nil
}

func (t tree) path(file string) string { return filepath.Join(string(t), file) }

func (t tree) write(file string, content []byte, mode fs.FileMode) error {
	if err := os.MkdirAll(filepath.Dir(t.path(file)), 0o755); err != nil {
		return err
	}
	return os.WriteFile(t.path(file), content, mode.Perm())
}

func (t tree) link(file, target string) error {
	if err := os.MkdirAll(filepath.Dir(t.path(file)), 0o755); err != nil {
		return err
	}
	return os.Symlink(target, t.path(file))
}

func output(dir, name string, args ...string) ([]byte, error) {
	var stderr strings.Builder
	cmd := exec.Command(name, args...)
	cmd.Dir, cmd.Stderr = dir, &stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("%s: %w\n%s", cmd, err, &stderr)
	}
	return out, nil
}
