package devserver

// Is reports whether target is ErrNoPrograms.
//
// Deprecated: Use errors.Is.
func (e *NotFoundError) Is(target error) bool { return target == ErrNoPrograms }
