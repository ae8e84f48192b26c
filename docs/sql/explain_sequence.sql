select pgqueue.enqueue('apply_event', sequence_key => 'customer:42') from generate_series(1, 2);
select task_id as id from pgqueue.enqueue('apply_event', sequence_key => 'customer:42') \gset
-- example
select sequence_key, tasks_ahead, first_status, halted from pgqueue.explain_sequence(:'id');
