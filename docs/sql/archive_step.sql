select pgqueue.archive_step();
