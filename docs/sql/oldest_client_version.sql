select pgqueue.oldest_client_version();
