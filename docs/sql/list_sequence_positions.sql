select pgqueue.enqueue('apply_event', sequence_key => 'customer:7') from generate_series(1, 2);
-- example
select * from pgqueue.list_sequence_positions(array(select id from pgqueue.task_view));
