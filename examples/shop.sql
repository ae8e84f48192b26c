-- The application tables that the examples use. It is safe to run this script more than once.
create table if not exists shop_order (
	id bigint primary key,
	placed_at timestamptz not null default now()
);
create table if not exists shop_invoice (
	order_id bigint primary key references shop_order,
	number bigint not null unique, -- invoice numbers have no gaps, so invoices must be written one at a time
	written_at timestamptz not null default now()
);
create table if not exists shop_reservation (
	order_id bigint primary key,
	state text not null default 'reserved'
);
