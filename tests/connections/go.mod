module zonewise.dev/connections

go 1.26.0
