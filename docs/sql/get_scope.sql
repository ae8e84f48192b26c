select pgqueue.declare_scope('api:acme', rate => 100, per => '1 minute');
-- example
select capacity, rate, per from pgqueue.get_scope('api:acme');
