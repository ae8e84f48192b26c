package main

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

const schema = "pgqueue."

// model describes the Go client to generate.
type model struct {
	enums     []enum
	structs   []structType
	functions []function
}

type enum struct {
	name, sql, doc string
	constants      []string
	labels         []string
}

// structType is a row type that some function returns.
type structType struct {
	name, sql, doc string
	fields         []field
}

type field struct {
	name, sql, doc string
	typ            goType
}

type function struct {
	name, sql, doc string
	required       []field
	optional       []field
	result         result
}

type resultKind int

const (
	resultNone resultKind = iota
	resultValue
	resultRow
)

type result struct {
	kind resultKind
	typ  goType
	set  bool
}

// goType is a Go type, with its SQL cast and its representation of NULL.
type goType struct {
	name    string
	cast    string
	pointer bool // the Go type is *name, and NULL is nil
	empty   bool // NULL is the empty string
}

func (t goType) String() string {
	if t.pointer {
		return "*" + t.name
	}
	return t.name
}

func (t goType) slice() bool {
	return !t.pointer && (strings.HasPrefix(t.name, "[]") || t.name == "json.RawMessage")
}

var baseTypes = map[string]goType{
	"text":                     {name: "string", cast: "text"},
	"smallint":                 {name: "int", cast: "smallint"},
	"integer":                  {name: "int", cast: "integer"},
	"bigint":                   {name: "int64", cast: "bigint"},
	"double precision":         {name: "float64", cast: "float8"},
	"boolean":                  {name: "bool", cast: "boolean"},
	"uuid":                     {name: "uuid.UUID", cast: "uuid"},
	"jsonb":                    {name: "json.RawMessage", cast: "jsonb"},
	"bytea":                    {name: "[]byte", cast: "bytea"},
	"interval":                 {name: "time.Duration", cast: "interval"},
	"timestamp with time zone": {name: "time.Time", cast: "timestamptz"},
}

// arrayElements lists the SQL types whose arrays the generator supports. For the others, gen/client.go has no code to encode an array
// argument.
var arrayElements = []string{"text", "integer", "smallint", "uuid", "jsonb", "boolean", "interval", "timestamp with time zone"}

type builder struct {
	model
	catalog catalog
	enumFor map[string]string // maps each enum's qualified SQL name to its Go name
	taken   map[string]string // maps each reserved Go name to the SQL object that it is reserved for
}

func build(c catalog) (model, error) {
	b := builder{catalog: c, enumFor: map[string]string{}, taken: map[string]string{}}
	for _, e := range c.enums {
		if err := b.addEnum(e); err != nil {
			return model{}, err
		}
	}
	for _, f := range c.functions {
		if f.Procedure {
			continue
		}
		if err := b.addFunction(f); err != nil {
			return model{}, fmt.Errorf("function %s: %w", f.Name, err)
		}
	}
	slices.SortFunc(b.structs, func(a, b structType) int { return strings.Compare(a.sql, b.sql) })
	return b.model, nil
}

// reserveName reserves a Go name for the SQL object that the parameter sql names. It fails if that Go name is already reserved, for example
// for an overload of the same function.
func (b *builder) reserveName(name, sql string) error {
	if other, ok := b.taken[name]; ok {
		return fmt.Errorf("%s and %s would both be %s in Go", other, sql, name)
	}
	b.taken[name] = sql
	return nil
}

func (b *builder) addEnum(e enumRow) error {
	name := camel(e.Name)
	built := enum{name: name, sql: schema + e.Name, doc: e.Comment, labels: e.Labels}
	b.enumFor[schema+e.Name] = name
	if err := b.reserveName(name, built.sql); err != nil {
		return err
	}
	for _, label := range e.Labels {
		constant := name + camel(strings.ToLower(label))
		if err := b.reserveName(constant, built.sql+" "+label); err != nil {
			return err
		}
		built.constants = append(built.constants, constant)
	}
	b.enums = append(b.enums, built)
	return nil
}

func (b *builder) addFunction(f functionRow) error {
	built := function{name: camel(f.Name), sql: schema + f.Name, doc: f.Comment}
	if err := b.reserveName(built.name, built.sql); err != nil {
		return err
	}
	if !f.OnlyIn {
		return fmt.Errorf("it has OUT, TABLE or VARIADIC arguments; return a composite type")
	}
	if len(f.Names) != len(f.Types) {
		return fmt.Errorf("an argument has no name")
	}
	if len(f.Names) > 0 {
		if err := b.reserveName(built.name+"Params", "arguments of "+built.sql); err != nil {
			return err
		}
	}
	withNulls, err := nullElements(f)
	if err != nil {
		return err
	}
	for i, name := range f.Names {
		t, err := b.typeOf(f.Types[i], i >= f.Required)
		if err != nil {
			return fmt.Errorf("argument %s: %w", name, err)
		}
		if slices.Contains(withNulls, name) {
			t.name = "[]*" + strings.TrimPrefix(t.name, "[]")
		}
		arg := field{name: camel(name), sql: name, typ: t}
		if i < f.Required {
			built.required = append(built.required, arg)
		} else {
			built.optional = append(built.optional, arg)
		}
	}
	if built.result, err = b.resultOf(f); err != nil {
		return err
	}
	b.functions = append(b.functions, built)
	return nil
}

var nullableResult = regexp.MustCompile(`\bor null when\b`)

func (b *builder) resultOf(f functionRow) (result, error) {
	if f.Result == "void" {
		return result{}, nil
	}
	if relation, ok := strings.CutPrefix(f.Result, schema); ok && b.enumFor[f.Result] == "" {
		name, err := b.structFor(relation)
		return result{kind: resultRow, typ: goType{name: name}, set: f.Set}, err
	}
	t, err := b.typeOf(f.Result, nullableResult.MatchString(f.Comment))
	return result{kind: resultValue, typ: t, set: f.Set}, err
}

// structFor returns the struct name for a row type, and adds the struct on first use.
func (b *builder) structFor(relation string) (string, error) {
	name := camel(relation)
	if slices.ContainsFunc(b.structs, func(s structType) bool { return s.sql == schema+relation }) {
		return name, nil
	}
	i := slices.IndexFunc(b.catalog.relations, func(r relationRow) bool { return r.Name == relation })
	if i < 0 {
		return "", fmt.Errorf("no row type %s", relation)
	}
	row := b.catalog.relations[i]
	doc, never := neverNull(row.Comment)
	for _, column := range never {
		if !slices.Contains(row.Columns, column) {
			return "", fmt.Errorf("the comment of %s says that %q is never null, but there is no such column", relation, column)
		}
	}
	built := structType{name: name, sql: schema + relation, doc: doc}
	if err := b.reserveName(name, built.sql); err != nil {
		return "", err
	}
	for i, column := range row.Columns {
		t, err := b.typeOf(row.Types[i], !row.NotNull[i] && !slices.Contains(never, column))
		if err != nil {
			return "", fmt.Errorf("column %s of %s: %w", column, relation, err)
		}
		if b.enumFor[row.Types[i]] != "" {
			t.pointer, t.empty = false, t.pointer
		}
		built.fields = append(built.fields, field{name: camel(column), sql: column, doc: row.Comments[i], typ: t})
	}
	b.structs = append(b.structs, built)
	return name, nil
}

func (b *builder) typeOf(sql string, nullable bool) (goType, error) {
	if element, ok := strings.CutSuffix(sql, "[]"); ok {
		if !slices.Contains(arrayElements, element) {
			return goType{}, fmt.Errorf("no Go type for %s", sql)
		}
		base := baseTypes[element]
		return goType{name: "[]" + base.name, cast: base.cast + "[]"}, nil
	}
	if name := b.enumFor[sql]; name != "" {
		return goType{name: name, cast: sql, pointer: nullable}, nil
	}
	t, ok := baseTypes[sql]
	if !ok {
		return goType{}, fmt.Errorf("no Go type for %s", sql)
	}
	t.pointer = nullable && !t.slice()
	return t, nil
}

var neverNullLine = regexp.MustCompile(`(?s)^(?:(.*)\n)?Never null: ([^\n]*)\.$`)

// neverNull splits the "Never null:" line off a comment, and returns the columns that it lists.
func neverNull(comment string) (doc string, columns []string) {
	match := neverNullLine.FindStringSubmatch(strings.TrimSpace(comment))
	if match == nil {
		return comment, nil
	}
	return match[1], strings.Split(match[2], ", ")
}

var nullElementsLine = regexp.MustCompile(`(?m)^Null elements: (.*)\.$`)

// nullElements returns the names of f's array arguments whose elements may be null. The SQL function's comment lists them in a line of the
// form "Null elements: a, b."
func nullElements(f functionRow) ([]string, error) {
	match := nullElementsLine.FindStringSubmatch(f.Comment)
	if match == nil {
		return nil, nil
	}
	names := strings.Split(match[1], ", ")
	for _, name := range names {
		if i := slices.Index(f.Names, name); i < 0 || !strings.HasSuffix(f.Types[i], "[]") {
			return nil, fmt.Errorf("its comment says that %q has null elements, but there is no such array", name)
		}
	}
	return names, nil
}

func camel(sql string) string {
	var b strings.Builder
	for part := range strings.SplitSeq(sql, "_") {
		switch part {
		case "":
		case "id", "ok":
			b.WriteString(strings.ToUpper(part))
		case "ids":
			b.WriteString("IDs")
		default:
			b.WriteString(strings.ToUpper(part[:1]) + part[1:])
		}
	}
	return b.String()
}
