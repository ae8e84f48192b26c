-- A task that waits for an approval: a group without members.
select task_id as payment from pgqueue.open_group('{"task_name": "pay", "payload": {"invoice": 42}}') \gset
-- Later, on approval:
select pgqueue.seal_group(:'payment');
