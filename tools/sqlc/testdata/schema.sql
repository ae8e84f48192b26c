create table orders (id bigint primary key, invoice_task uuid);
