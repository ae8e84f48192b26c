package pgqueueui

import (
	"net/http"
	"strconv"

	"github.com/pgqueue/pgqueue/pgqueue/pgqueueui/schedule"
)

func (s *Handler) schedules(r *http.Request) (view, error) {
	states, err := s.client.ListSchedules(r.Context())
	if err != nil {
		return view{}, err
	}
	all := make([]schedule.State, len(states))
	for i, state := range states {
		all[i] = schedule.State{ScheduleState: state}
	}
	return view{template: "schedules", title: "Schedules", data: all}, nil
}

// changeSchedule pauses or resumes a schedule, or enqueues its task immediately.
func (s *Handler) changeSchedule(r *http.Request) (view, error) {
	if err := s.writable("schedules"); err != nil {
		return view{}, err
	}
	back := view{location: "schedules"}
	var err error
	switch name, do := r.PostFormValue("name"), r.PostFormValue("do"); do {
	case "run":
		receipt, failed := s.client.RunScheduleNow(r.Context(), name)
		back.location, err = "tasks/"+receipt.TaskID.String(), failed
	case "pause":
		err = s.client.PauseSchedule(r.Context(), name)
	case "resume":
		_, err = s.client.ResumeSchedule(r.Context(), name)
	default:
		err = failure{http.StatusBadRequest, "There is no action " + strconv.Quote(do) + "."}
	}
	return back, err
}
