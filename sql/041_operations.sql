-- Maintenance that always progresses, and reports for operators.
{{ .functions }}
