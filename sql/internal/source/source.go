// Package source relates the rendered SQL of functions/ to its files, so that an error can name the one to fix.
package source

import (
	"fmt"
	"io/fs"
	"regexp"
	"strings"
	"text/template"
	"text/template/parse"
)

const install = "install.sql"

// Part is the rendered SQL of one function's file, or of the text of install.sql between two such files.
type Part struct {
	File string // the path in functions/
	SQL  string
}

// Render renders install.sql in parts. Together they are the SQL that a migration runs.
func Render(files fs.FS) ([]Part, error) {
	templates := template.New("")
	err := fs.WalkDir(files, ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		text, err := fs.ReadFile(files, name)
		if err == nil {
			_, err = templates.New(name).Parse(string(text))
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	var parts []Part
	for _, node := range templates.Lookup(install).Root.Nodes {
		switch node := node.(type) {
		case *parse.TextNode:
			parts = append(parts, Part{install, string(node.Text)})
		case *parse.TemplateNode:
			var text strings.Builder
			if err := templates.ExecuteTemplate(&text, node.Name, nil); err != nil {
				return nil, err
			}
			parts = append(parts, Part{node.Name, text.String()})
		default:
			return nil, fmt.Errorf("%s may only include files, but has %s", install, node)
		}
	}
	return parts, nil
}

var commentOrString = regexp.MustCompile(`(?s)--[^\n]*|/\*.*?\*/|\b[Ee]'(?:[^'\\]|\\.)*'|'[^']*'|"[^"]*"|\$\$.*?\$\$|\$\w+\$.*?\$\w+\$`)

// CheckEnd returns an error if the part's last statement would continue into the next part, where PostgreSQL would report it.
func (p Part) CheckEnd() error {
	code := strings.TrimSpace(commentOrString.ReplaceAllString(p.SQL, ""))
	switch {
	case strings.ContainsAny(code, `'"$`) || strings.Contains(code, "/*") || strings.Count(code, "(") > strings.Count(code, ")"):
		return p.At("a quote, comment or parenthesis is not closed")
	case code != "" && !strings.HasSuffix(code, ";"):
		return p.At("the last statement has no semicolon")
	}
	return nil
}

// At returns the line that is added to an error in this part. detail is the failing line of SQL, or says what is wrong.
func (p Part) At(detail string) error {
	return fmt.Errorf("in functions/%s: %s", p.File, detail)
}

// Locate names the file that caused an error in line, which begins at this byte offset of the parts' SQL. It returns nil if the line
// follows all parts, and none continues into it.
func Locate(parts []Part, offset int, line string) error {
	for _, p := range parts {
		if offset -= len(p.SQL); offset < 0 {
			return p.At(line)
		}
		if err := p.CheckEnd(); err != nil {
			return err
		}
	}
	return nil
}

// LineNumber returns the number of the line in sql that has the position of a PostgreSQL error, or 0 if there is none. Both count from 1,
// and the position counts characters, whereas tern's ExtractErrorLine counts bytes.
func LineNumber(sql string, position int32) int {
	characters := []rune(sql)
	if position < 1 || int(position) > len(characters)+1 {
		return 0
	}
	return strings.Count(string(characters[:position-1]), "\n") + 1
}
