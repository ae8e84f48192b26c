select task_id, disposition
from pgqueue.enqueue_unique('index_document', '{"id": 17, "reason": "edit"}', active_key => 'doc:17');

-- The first task is still pending, so no second one is inserted.
select task_id, disposition, duplicate_match, status
from pgqueue.enqueue_unique('index_document', '{"id": 17, "reason": "another edit"}', active_key => 'doc:17');
