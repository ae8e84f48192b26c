create table account (id bigint primary key, balance numeric);
insert into account values (42, 100);
select pgqueue.enqueue('book_payment', '{"account_id": 42, "amount": 10}', resource_keys => '{account:42}');
select pgqueue.open_lease('worker 1') as lease \gset
select id, lease_number from pgqueue.claim(:'lease') \gset
-- example
-- Guard, do the work and complete the task in one transaction.
select pgqueue.guard(:'id', :lease_number);
update account set balance = balance - 10 where id = 42;
select pgqueue.complete(:'id', :lease_number);
