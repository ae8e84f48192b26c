package mutation

var costs = []Mutation{
	{
		Name:  "costs that do not add up within a claim",
		Edits: []Edit{{"_assign_slots", "- pgqueue._cost(v_task.costs, v_keys[v_index])", "- 1"}},
		Tests: "TestS17_Charges",
	},
	{
		Name:  "cheap tasks that use up a reserved cost",
		Edits: []Edit{{"_assign_slots", "coalesce(v_reserved, 0)", "0"}},
		Tests: "TestS18_",
	},
	{
		Name:  "usage that a lost attempt reports",
		Edits: []Edit{{"report_usage", " and t.lease_number = report_usage.lease_number", ""}},
		Tests: "TestS20_",
	},
}
