-- Finds a key that a caller passes without a payload, in any spelling. Every call that looks up a key must use this function or
-- _search_spellings (TestD16_EveryCallFindsTheKey). p_what: 'active_key' or 'window_key'.
--
-- hashes: those of the spellings that are held, with p_key's own first. If none is, it has one: of a spelling that has a row, or of p_key.
-- held: true if the key has several spellings, and one is held. spellings: see _key_spellings; null if it can have no other.
-- key_name: see _key_name. ambiguity: an error receipt if the held spellings stand for different values.
create or replace function pgqueue._find_key(
	p_namespace text, p_task_name text, p_what text, p_key text, p_now timestamptz,
	out hashes uuid[], out held boolean, out spellings text[], out key_name text, out ambiguity pgqueue.receipt)
returns record
language plpgsql
stable
as $$
declare
	y pgqueue.task_type;
	v_stored record;
	v_free uuid;
	v_task_ids uuid[];
	v_keys text[];
	v_values text[];
begin
	select t.* into y from pgqueue.task_type t where t.namespace = p_namespace and t.name = p_task_name;
	key_name := coalesce(y.key_name, p_task_name);
	if p_key is not null and num_nonnulls(y.active_key_template, y.window_key_template, y.former_keys) > 0 or p_key like '%.%0' then
		spellings := pgqueue._key_spellings(y, p_what, p_key);
	end if;
	if spellings[2] is not null then
		for v_stored in select s.* from pgqueue._stored_keys(p_namespace, y, p_what, spellings, p_now) s loop
			-- The plain spelling of p_key is also the key of other values.
			continue when length(v_stored.key) < length(p_key) and v_stored.key_values <> p_key or v_stored.hash = any (hashes);
			if v_stored.held then
				hashes := hashes || v_stored.hash;
				v_task_ids := v_task_ids || v_stored.task_id;
				v_keys := v_keys || v_stored.key;
				v_values := v_values || coalesce(v_stored.key_values, case when length(v_stored.key) > length(p_key) then v_stored.key end);
			end if;
			v_free := coalesce(v_free, v_stored.hash);
		end loop;
		v_values := array_remove(v_values, null);
		if v_values[1] <> any (v_values) then
			ambiguity := pgqueue._ambiguous_key(p_task_name, p_what, p_key, v_task_ids, v_keys);
		end if;
	end if;
	held := hashes is not null;
	hashes := coalesce(hashes, array[coalesce(v_free,
		case when p_what = 'active_key' then pgqueue._lock_key(key_name, p_key) else pgqueue._window_key(key_name, p_key) end)]);
end
$$;
