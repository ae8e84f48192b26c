select * from pgqueue.namespace_node('default');
