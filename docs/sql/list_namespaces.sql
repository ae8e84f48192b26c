select pgqueue.enqueue('report');
select pgqueue.enqueue('report', namespace => 'staging');
-- example
select * from pgqueue.list_namespaces();
