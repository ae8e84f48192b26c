select task_id as id from pgqueue.enqueue('label', '{"address": {"street": "1 High St", "country": "UK"}}') \gset
-- example
select pgqueue.edit_task(p.task_id, merge_patch => '{"address": {"country": "GB"}}', old_payload_hash => p.hash)
from pgqueue.list_payloads(array[:'id']::uuid[]) p;
