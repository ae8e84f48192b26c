package checkpoint

import "github.com/pgqueue/pgqueue/gen"

// SetFailure sets what the Failure method returns for task, a *pgqueue.Task that no worker is running. Package pgqueue assigns this
// variable.
var SetFailure func(task any, failure *gen.TaskFailure)

// Declaration returns the arguments with which Register declares taskType, a pgqueue.Definition, in the database. Package pgqueue assigns
// this variable.
var Declaration func(taskType any) gen.DeclareTaskParams
