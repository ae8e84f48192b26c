-- On Citus, functions run on every node, and clients can look up the node of a namespace.

create type pgqueue.node_address as (
	host text,
	port integer
);
comment on type pgqueue.node_address is 'A Citus node, as it is registered in the cluster.
Never null: host, port.';

alter type pgqueue._room add attribute capacity integer, add attribute rate integer, add attribute closed_until timestamptz;

{{ .functions }}
