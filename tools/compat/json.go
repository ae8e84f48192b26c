package main

import (
	"cmp"
	"go/ast"
	"go/constant"
	"go/types"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/tools/go/packages"
	"golang.org/x/tools/go/types/typeutil"
)

var (
	// constructor matches the function that builds a command, and captures the command's name.
	constructor = regexp.MustCompile(`^new(\w+)Command$`)
	wordStart   = regexp.MustCompile(`([a-z])([A-Z])`)
	lastField   = regexp.MustCompile(`\.([^.\[ ]+)[^.]*$`)
)

// declaration is the source of a function or of a package-level variable.
type declaration struct {
	node ast.Node
	info *types.Info
}

// jsonFacts lists the JSON fields that each CLI command prints, with their types, and those that it reads. It follows references in the
// source from the command's constructor to the values that are encoded, so it also finds fields that are printed only in rare cases. The
// fields of error output, which all commands share, are listed under "pgqueue".
func jsonFacts(loaded []*packages.Package) []fact {
	declared := declarations(loaded)
	var facts []fact
	for object := range declared {
		command := "pgqueue"
		if match := constructor.FindStringSubmatch(object.Name()); match != nil {
			command = strings.ToLower(wordStart.ReplaceAllString(match[1], "$1-$2"))
		} else if object.Name() != "main" {
			continue
		}
		fields := reachableFields(declared, object, map[types.Object]bool{})
		slices.Sort(fields)
		for _, field := range slices.Compact(fields) {
			facts = append(facts, fact{text: command + " " + field, names: []string{command, lastField.FindStringSubmatch(field)[1]}})
		}
	}
	return facts
}

func declarations(loaded []*packages.Package) map[types.Object]declaration {
	declared := map[types.Object]declaration{}
	for _, p := range loaded {
		if !strings.HasPrefix(p.PkgPath, module+"/cmd/") && !strings.HasPrefix(p.PkgPath, module+"/internal/") {
			continue
		}
		for _, file := range p.Syntax {
			ast.Inspect(file, func(node ast.Node) bool {
				var names []*ast.Ident
				switch node := node.(type) {
				case *ast.FuncDecl:
					names = []*ast.Ident{node.Name}
				case *ast.ValueSpec:
					names = node.Names
				}
				for _, name := range names {
					declared[p.TypesInfo.Defs[name]] = declaration{node, p.TypesInfo}
				}
				return names == nil
			})
		}
	}
	return declared
}

func reachableFields(declared map[types.Object]declaration, from types.Object, seen map[types.Object]bool) []string {
	d, ok := declared[from]
	// The root command only assembles the others, whose fields must not be listed under it too.
	if !ok || seen[from] || from.Name() == "newRootCommand" {
		return nil
	}
	seen[from] = true
	var fields []string
	for node := range ast.Preorder(d.node) {
		switch node := node.(type) {
		case *ast.Ident:
			fields = append(fields, reachableFields(declared, d.info.Uses[node], seen)...)
		case *ast.CallExpr:
			for _, value := range encodedArguments(declared, d.info, node, nil) {
				fields = append(fields, d.valueFields("", value)...)
			}
		case *ast.CompositeLit:
			// "pgqueue enqueue" has a table of the JSON fields that it accepts in a line of input. Each entry is a requestField literal
			// whose first element is the field's name.
			if d.info.TypeOf(node).String() == module+"/cmd/pgqueue.requestField" && len(node.Elts) > 0 {
				fields = append(fields, "reads ."+stringValue(d.info.Types[node.Elts[0]]))
			}
		}
	}
	return fields
}

// encodedArguments returns the arguments of a call that reach encoding/json, directly or through the "any" parameters of helper functions.
// The parameter callers lists the helpers that are already being examined, so that a recursive helper does not cause infinite recursion
// here.
func encodedArguments(declared map[types.Object]declaration, info *types.Info, call *ast.CallExpr, callers []*types.Func) []ast.Expr {
	f := typeutil.StaticCallee(info, call)
	if f == nil || slices.Contains(callers, f) {
		return nil
	}
	if f.FullName() == "encoding/json.Marshal" || f.FullName() == "(*encoding/json.Encoder).Encode" {
		return call.Args
	}
	helper, ok := declared[f]
	parameters := slices.Collect(f.Signature().Params().Variables())
	if !ok || len(call.Args) != len(parameters) {
		return nil
	}
	var encoded []ast.Expr
	for i, parameter := range parameters {
		if t, ok := parameter.Type().Underlying().(*types.Interface); !ok || !t.Empty() {
			continue
		}
		isParameter := func(e ast.Expr) bool {
			name, ok := e.(*ast.Ident)
			return ok && helper.info.Uses[name] == parameter
		}
		for node := range ast.Preorder(helper.node) {
			inner, ok := node.(*ast.CallExpr)
			if ok && slices.ContainsFunc(encodedArguments(declared, helper.info, inner, append(callers, f)), isParameter) {
				encoded = append(encoded, call.Args[i])
			}
		}
	}
	return encoded
}

// valueFields is like typeFields, but for an expression that is encoded as JSON. A map's keys are not part of its type, so valueFields
// takes them from the map's literal and from assignments to the map within the declaration d.
func (d declaration) valueFields(path string, value ast.Expr) []string {
	t := d.info.TypeOf(value)
	fields := typeFields(path, t, nil)
	if _, isMap := t.Underlying().(*types.Map); !isMap {
		return fields
	}
	entry := func(key, element ast.Expr) {
		if name := stringValue(d.info.Types[key]); name != "" {
			fields = append(fields, d.valueFields(path+"."+name, element)...)
		}
	}
	literal := func(e ast.Expr) {
		if l, ok := e.(*ast.CompositeLit); ok {
			for _, element := range l.Elts {
				pair := element.(*ast.KeyValueExpr)
				entry(pair.Key, pair.Value)
			}
		}
	}
	literal(value)
	for node := range ast.Preorder(d.node) {
		assign, ok := node.(*ast.AssignStmt)
		if !ok || len(assign.Lhs) != len(assign.Rhs) {
			continue
		}
		for i, left := range assign.Lhs {
			if index, ok := left.(*ast.IndexExpr); ok && d.sameVariable(index.X, value) {
				entry(index.Index, assign.Rhs[i])
			} else if d.sameVariable(left, value) {
				literal(assign.Rhs[i])
			}
		}
	}
	return fields
}

func (d declaration) sameVariable(a, b ast.Expr) bool {
	x, xOK := a.(*ast.Ident)
	y, yOK := b.(*ast.Ident)
	return xOK && yOK && d.info.ObjectOf(x) == d.info.ObjectOf(y)
}

// typeFields returns one string, such as "prints .id as string", for each JSON field that encoding/json writes for the type t. path is the
// position of the value in the JSON document, or "" at the top. outer holds the enclosing types, to stop at recursive ones.
func typeFields(path string, t types.Type, outer []types.Type) []string {
	if slices.Contains(outer, t) {
		return nil
	}
	outer = append(outer, t)
	leaf := func(kind string) []string {
		if !strings.Contains(path, ".") {
			return nil
		}
		return []string{"prints " + path + " as " + kind}
	}
	switch methods := types.NewMethodSet(t); {
	case methods.Lookup(nil, "MarshalText") != nil:
		return leaf("string")
	case methods.Lookup(nil, "MarshalJSON") != nil:
		return leaf("JSON")
	}
	switch t := t.Underlying().(type) {
	case *types.Pointer:
		return typeFields(path, t.Elem(), outer)
	case *types.Slice:
		return typeFields(path+"[]", t.Elem(), outer)
	case *types.Map:
		return leaf("object")
	case *types.Struct:
		return append(leaf("object"), structFields(path, t, outer)...)
	case *types.Basic:
		if t.Info()&types.IsNumeric != 0 {
			return leaf("number")
		}
		return leaf(types.Default(t).String())
	}
	return leaf("JSON")
}

func structFields(path string, s *types.Struct, outer []types.Type) []string {
	var fields []string
	for i := range s.NumFields() {
		field := s.Field(i)
		name, _, _ := strings.Cut(reflect.StructTag(s.Tag(i)).Get("json"), ",")
		switch {
		case field.Embedded() && name == "":
			fields = append(fields, typeFields(path, field.Type(), outer)...)
		case field.Exported() && name != "-":
			fields = append(fields, typeFields(path+"."+cmp.Or(name, field.Name()), field.Type(), outer)...)
		}
	}
	return fields
}

// stringValue returns the value of a string constant, and "" for any other expression.
func stringValue(expression types.TypeAndValue) string {
	if expression.Value == nil || expression.Value.Kind() != constant.String {
		return ""
	}
	return constant.StringVal(expression.Value)
}
