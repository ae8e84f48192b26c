package mutation

// auditLog lists mutations of the audit log.
var auditLog = []Mutation{
	{
		Name:  "audit entry shared between roles",
		Edits: []Edit{{"_audit_key", "p_part.role_name, p_part.login_name, ", ""}},
		Tests: "TestQ8_",
	},
	{
		Name:  "audit part reused with an old snapshot",
		Edits: []Edit{{"_audit_tasks", "not in ('repeatable read', 'serializable')", "is not null"}},
		Tests: "TestQ8_",
	},
}
