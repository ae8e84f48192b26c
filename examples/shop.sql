-- The business tables of the examples. They may be created again.
create table if not exists shop_order (
	id bigint primary key,
	placed_at timestamptz not null default now()
);
create table if not exists shop_invoice (
	order_id bigint primary key references shop_order,
	number bigint not null unique, -- without gaps, so only one invoice may be written at a time
	written_at timestamptz not null default now()
);
create table if not exists shop_reservation (
	order_id bigint primary key,
	state text not null default 'reserved'
);
