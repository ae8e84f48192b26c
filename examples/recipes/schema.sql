-- The tables of docs/guide/recipes.md. Those that start with provider_ hold the state of the external services in providers.go.

-- Webhook
create table payments (order_id integer, amount integer);

-- One event, several subscribers
create table users (id integer primary key);
create table accounts (user_id integer);
create table credits (user_id integer, amount integer);

-- Ordered events
create table applied_events (id bigint generated always as identity, customer integer, kind text);

-- Compensation
create table stock (item text primary key, units integer);
insert into stock values ('book', 1), ('lamp', 0);
create table shipments (order_id integer);
create table provider_charges (key text primary key, order_id integer, state text);

-- Fan-out
create table sales (month integer, amount integer);
insert into sales values (1, 100), (2, 20), (3, 1), (3, 2);
create table reports (name text, total integer);

-- Expiry
create table provider_sms (key text primary key, phone text, code text);

-- Batching
create table readings (sensor integer check (sensor >= 0), value double precision);

-- Provider back-off
create table provider_mail (key text primary key, recipient text);
create sequence provider_mail_requests;

-- Tenants
create table imported (tenant integer, file integer);
