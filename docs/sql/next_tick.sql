-- Weekdays at 09:00 Berlin time, starting from now.
select pgqueue.next_tick('0 9 * * mon-fri', 'Europe/Berlin');

-- DST moves it by an hour in summer.
select pgqueue.next_tick('0 9 * * mon-fri', 'Europe/Berlin', after => '2026-07-01');
