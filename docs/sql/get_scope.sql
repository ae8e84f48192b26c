select pgqueue.declare_scope('api:acme', rate => 100, per => '1 minute');
-- example
-- Change the capacity and keep the rate.
select pgqueue.declare_scope('api:acme', 5, s.rate, s.per) from pgqueue.get_scope('api:acme') s;
