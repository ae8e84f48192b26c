package pgqueueui

import (
	"net/http"

	"github.com/pgqueue/pgqueue/pgqueue"
	"github.com/pgqueue/pgqueue/pgqueue/pgqueueui/resource"
)

// windowsShown and scopesShown are the maximum numbers of open windows and of resource keys that the keys page lists.
const windowsShown, scopesShown = 100, 100

type keysData struct {
	Name, Active, Window, Resource string

	Done     string // confirmation message for the change just made
	NoEffect string // shown instead of Done if the request changed nothing
	Warning  string // why the key's limits affect no task yet, or why that could not be checked
	// Own holds the limits that are declared for the requested resource key itself, without those that it inherits from its class, such as
	// tenant:*.
	Own pgqueue.ScopeDeclaration

	Explanations []pgqueue.KeyExplanation
	Requested    *resource.Key // the resource key that the user searched for
	Scopes       []resource.Key
	Windows      []pgqueue.OpenWindow
}

// MoreScopes and MoreWindows report whether a list may be truncated.
func (d keysData) MoreScopes() bool  { return len(d.Scopes) == scopesShown }
func (d keysData) MoreWindows() bool { return len(d.Windows) == windowsShown }

func (s *Handler) keys(r *http.Request) (view, error) {
	query := r.URL.Query()
	return s.showKeys(r, keysData{Name: query.Get("name"), Active: query.Get("active"), Window: query.Get("window"), Resource: query.Get("resource")})
}

func (s *Handler) showKeys(r *http.Request, d keysData) (view, error) {
	var err error
	switch hasKey := d.Active != "" || d.Window != ""; {
	case hasKey && d.Name == "":
		return view{}, userError{http.StatusBadRequest, "Enter both a task name and a key."}
	case hasKey:
		if d.Explanations, err = s.client.ExplainKey(r.Context(), d.Name, d.Active, d.Window); err != nil {
			return view{}, err
		}
	}
	if d.Resource != "" {
		key, err := resource.Explain(r.Context(), s.client, d.Resource)
		if err != nil {
			return view{}, err
		}
		d.Requested = &key
		if d.Own, err = s.client.DeclaredScope(r.Context(), d.Resource); err != nil {
			return view{}, err
		}
	}
	scopes, err := s.client.ListScopes(r.Context(), scopesShown)
	if err != nil {
		return view{}, err
	}
	for _, state := range scopes {
		d.Scopes = append(d.Scopes, resource.Key{ScopeState: state})
	}
	if d.Windows, err = s.client.Windows(r.Context(), d.Name, windowsShown); err != nil {
		return view{}, err
	}
	return view{template: "keys", title: "Keys", data: d}, nil
}
