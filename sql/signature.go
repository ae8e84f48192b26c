package sql

import (
	"fmt"
	"regexp"
	"strings"
)

// signature is the part of a function that "create or replace" cannot change.
type signature struct {
	Name      string
	Arguments []argument // including the columns of "returns table"
	Defaults  int
	Result    string // the return type; "" for a procedure, or if OUT arguments or "returns table" columns define it
	Set       bool
	Procedure bool
}

type argument struct {
	Mode       string // as in pg_proc.proargmodes
	Name, Type string
}

var (
	functionHeader = regexp.MustCompile(`(?ms)^create or replace (function|procedure) pgqueue\.(\w+)\((.*?)\)\s+(?:returns\s+(setof\s+)?(.*?)\s+)?language\s`)
	// literalOrComment and bracketed match the parts of an argument list in which a comma does not separate arguments.
	literalOrComment = regexp.MustCompile(`'[^']*'|--.*`)
	bracketed        = regexp.MustCompile(`\([^()]*\)|\[[^\[\]]+\]`)

	argumentParts = regexp.MustCompile(`(?s)^(?:(in|out|inout|variadic)\s+)?"?(\w+)"?\s+(.+?)(\s+default\b.*)?$`)
	argumentModes = map[string]string{"in": "i", "out": "o", "inout": "b", "variadic": "v"}
)

// signatures parses the header of each function that text creates.
func signatures(text string) ([]signature, error) {
	var all []signature
	for _, header := range functionHeader.FindAllStringSubmatch(text, -1) {
		s := signature{Name: header[2], Procedure: header[1] == "procedure", Set: header[4] != ""}
		s.Result = strings.TrimSpace(literalOrComment.ReplaceAllString(header[5], ""))
		if err := s.addArguments(header[3], "i"); err != nil {
			return nil, err
		}
		if columns, ok := strings.CutPrefix(s.Result, "table"); ok {
			s.Result, s.Set = "", true
			if err := s.addArguments(strings.TrimSuffix(strings.TrimLeft(columns, " ("), ")"), "t"); err != nil {
				return nil, err
			}
		}
		all = append(all, s)
	}
	return all, nil
}

func (s *signature) addArguments(list, defaultMode string) error {
	list = literalOrComment.ReplaceAllString(list, "")
	for bracketed.MatchString(list) {
		list = bracketed.ReplaceAllString(list, "")
	}
	if strings.TrimSpace(list) == "" {
		return nil
	}
	for text := range strings.SplitSeq(list, ",") {
		parts := argumentParts.FindStringSubmatch(strings.TrimSpace(text))
		if parts == nil {
			return fmt.Errorf("function %s: argument %q needs a name and a type", s.Name, text)
		}
		mode, ok := argumentModes[parts[1]]
		if !ok {
			mode = defaultMode
		}
		s.Arguments = append(s.Arguments, argument{Mode: mode, Name: parts[2], Type: parts[3]})
		if parts[4] != "" {
			s.Defaults++
		}
	}
	return nil
}
