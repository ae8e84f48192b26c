select pgqueue.enqueue('report', fairness_key => 'tenant:13');
-- example
select pgqueue.scope_warning('tenant:13');
