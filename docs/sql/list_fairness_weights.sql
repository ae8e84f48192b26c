select pgqueue.set_fairness_weight('premium:*', 5);
-- example
select * from pgqueue.list_fairness_weights();
