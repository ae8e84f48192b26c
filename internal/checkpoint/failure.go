package checkpoint

import "github.com/pgqueue/pgqueue/gen"

// SetFailure sets what Failure returns for a *pgqueue.Task that has no worker. Package pgqueue sets it.
var SetFailure func(task any, failure *gen.TaskFailure)

// Declaration returns what Register declares for a pgqueue.Definition. Package pgqueue sets it.
var Declaration func(taskType any) gen.DeclareTaskParams
