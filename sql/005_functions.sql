-- A table in a publication cannot be updated without a replica identity.
alter table pgqueue.schema_migration replica identity full;

{{ .functions }}
