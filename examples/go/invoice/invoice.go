// Package invoice defines the task that the example programs share.
package invoice

import (
	"fmt"

	"github.com/pgqueue/pgqueue/pgqueue"
)

// Args is the payload of a Write task. The examples in other languages use the same JSON format.
type Args struct {
	OrderID int64 `json:"order_id"`
}

// Write is the task type that writes an order's invoice. Its active key allows one pending task per order. All its tasks share the resource
// key "invoices". By default a resource key allows only one running task, so invoices are written one at a time.
var Write = pgqueue.Define("write_invoice", pgqueue.TaskOptions[Args]{
	Queue:             "billing",
	UniqueWhileActive: func(a Args) string { return fmt.Sprintf("order:%d", a.OrderID) },
	ResourceKeys:      func(Args) []string { return []string{"invoices"} },
})
