select pgqueue.get_audit_retention();
