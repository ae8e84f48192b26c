-- example
select pg_terminate_backend(pid) from pgqueue.list_abandoned_sessions() pid;
