-- This fires every hour, not every 90 minutes.
select pgqueue.cron_warning('*/90 * * * *');
