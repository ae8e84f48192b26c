select pgqueue.set_audit_retention('1 year');
