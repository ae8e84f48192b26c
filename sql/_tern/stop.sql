{{/* "tern migrate -m sql" ignores sql/tern.conf, but parses this file first. It stops at the second definition, and prints its name. */}}
{{ define "tern cannot run the sources in sql/. Run 'task migrate', or write migrations with 'pgqueue sql --tern DIR'" }}1{{ end }}
{{ define "tern cannot run the sources in sql/. Run 'task migrate', or write migrations with 'pgqueue sql --tern DIR'" }}2{{ end }}
