-- Warns of what a declaration of a whole type or a list of schedules has removed by omitting it. A client whose driver or pool drops
-- notices reads the text from the setting pgqueue.omission_warning, in the same statement. A null p_warning clears that setting, so a
-- function that can warn first calls this one with null: an earlier call in the transaction may have set it.
create or replace function pgqueue._warn_of_omission(p_warning text)
returns void
language plpgsql
volatile
as $$
begin
	perform set_config('pgqueue.omission_warning', coalesce(p_warning, ''), true);
	if p_warning is not null then
		raise warning '%', p_warning;
	end if;
end
$$;
