-- Dumps and logical replication copy rows and table definitions separately, so a version row can be missing, repeated or ahead of the
-- tables. From now on the column defaults hold the real values, and the rows are a copy for tern and released programs.
alter table pgqueue.schema_compatibility drop constraint schema_compatibility_pkey, replica identity full;
alter table pgqueue.schema_compatibility alter column breaking_version set default 1;
comment on table pgqueue.schema_migration is
'The default of version is the number of the newest migration that this database has. The row repeats it for tern.';
comment on table pgqueue.schema_compatibility is
'The default of breaking_version is the number of the newest migration that older programs cannot work with. The row repeats it.';

-- A publication with publish_via_partition_root sends this table's identity for both partitions. It changes nothing in the WAL.
alter table pgqueue.task replica identity full;

{{ .functions }}
