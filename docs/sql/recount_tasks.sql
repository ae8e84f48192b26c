select pgqueue.recount_tasks();
