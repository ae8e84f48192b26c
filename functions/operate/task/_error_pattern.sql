-- Normalizes an error text so that errors with the same cause get the same text, by replacing the variable parts with #. Unlike
-- _error_kind, it keeps status codes, and replaces an entire ID of mixed letters and digits with a single #. The two functions are separate
-- because the results of _error_kind must not change: callers pass them to find_tasks as its error filter.
create or replace function pgqueue._error_pattern(p_error text)
returns text
language plpgsql
immutable
parallel safe
as $$
declare
	v_text text collate "C" := replace(btrim(pgqueue._error_line(left(coalesce(p_error, ''), 1000))), E'\x01', '');
	v_part text collate "C";
	v_pattern text := '';
	v_keep boolean := false;
begin
	v_text := regexp_replace(v_text,
		E'[\\w.+-]+@[\\w-]+\\.[\\w.-]*\\w|\\?[\\w.%-]+=[^ "'']*' -- email addresses and query strings
		'|[0-9a-fA-F]{8}(?:-[0-9a-fA-F]{4}){3}-[0-9a-fA-F]{12}'
		'|\\m(?:[a-z]+_)+(?=[A-Za-z0-9]{8})[a-z]*[A-Z0-9]\\w*', -- IDs with a prefix, such as cus_NffrFeUf, even if they contain no digit
		'#', 'g');
	-- Enclose status codes, with the words that identify them, in U+0001. The loop below masks only the text outside these markers.
	v_text := regexp_replace(v_text,
		E'(?:\\mhttp(?:/[0-9.]+)?|\\msmtp|status(?: of)?|\\m(?:status|error|exit|response|http)?_?code|errno|\\msignal)[ '
		':=("''_]{0,4}-?[0-9]{1,4}\\M'
		'|\\msqlstate[ :=[]{1,2}[0-9a-z]{5}\\M|\\mora-[0-9]{5}\\M|\\merror [0-9]{3,4}\\M(?![-/])'
		'|(?:^|: |\\[|\\(|\\m(?:returned|responded|replied|answered|response|received|got|with) )[345][0-9][0-9](?=$|[]):,;]|\\.$| -| '
		'(?:from|for|on|after|while|when)\\M| [{(]| [45]\\.)'
		'|\\m[345][0-9][0-9] \\(?(?:bad (?:request|gateway)|unauthorized|payment required|forbidden|method not|request '
		'(?:timeout|entity)|unprocessable'
		'|too many requests|internal server|service (?:temporarily )?unavailable|gateway time|(?:client|server) error)'
		'|:[0-9]{2,4}: connect\\M', -- keep the port of a failed connection, which identifies the service
		E'\x01\\&\x01', 'gi');
	foreach v_part in array string_to_array(v_text, E'\x01') loop
		if not v_keep then
			v_part := regexp_replace(v_part,
				E'[A-Za-z]*[0-9][A-Za-z0-9]*|\\m[a-f]{8,}\\M'
				'|\\m(?=[\\w-]{20})(?=[\\w-]*[A-Z])(?=[\\w-]*[a-z])[\\w-]*[0-9][\\w-]*' -- long base64url tokens
				-- Random IDs of 12 or more letters. They switch between upper and lower case more often than CamelCase names do.
				'|\\m(?=[A-Za-z]{12})(?:[A-Za-z]*[A-Z][a-z]{1,2}){3}[A-Z][A-Za-z]*\\M',
				'#', 'g');
			v_part := regexp_replace(v_part, '-?#(?:(?:[-.:_+,/ ]|, )#)*', '#', 'g');
		end if;
		v_pattern := v_pattern || v_part;
		v_keep := not v_keep;
	end loop;
	return coalesce(nullif(rtrim(left(v_pattern, 300)), ''), 'no text');
end
$$;
