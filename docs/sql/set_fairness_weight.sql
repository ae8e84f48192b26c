select pgqueue.set_fairness_weight('premium:*', 5);
