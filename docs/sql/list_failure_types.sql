select pgqueue.declare_task('refund');
select pgqueue.declare_task('order', on_failure => 'refund');
-- example
select * from pgqueue.list_failure_types();
