-- This migration lets a step save an error as its result, for errors that the handler has dealt with. It also lets a handler wait for any
-- of several signals, in a step whose name is independent of the signals' names.

alter type pgqueue.step_state add value 'FAILED';
comment on type pgqueue.step_state is
'The state of a step. DONE: the result is saved, the sleep is over or the signal was received. WAITING: the sleep or wait has not ended. TIMED_OUT: the wait reached its deadline. UNREAD: a signal was sent, but the handler has not received it yet. FAILED: the result is an error from save_step_error. list_steps and get_checkpoint return FAILED steps only if their argument errors is true.';

alter table pgqueue.step add column signals text[] collate "C";
comment on column pgqueue.step.signals is
'The signal names passed to await_any_signal. Once the step is DONE, only the name of the received signal remains. Null for await_signal, whose signal has the same name as the step.';

create type pgqueue.signal_wait as (
	state pgqueue.step_state,
	signal text,
	value jsonb,
	delay interval
);
comment on type pgqueue.signal_wait is 'The result of await_any_signal.
Never null: state.';
comment on column pgqueue.signal_wait.signal is 'If the state is DONE, the name of the signal that was received.';
comment on column pgqueue.signal_wait.value is 'That signal''s value.';
comment on column pgqueue.signal_wait.delay is 'If the state is WAITING, the delay to pass to snooze.';

{{ .functions }}
