module zonewise.dev/connections

go 1.27.0
