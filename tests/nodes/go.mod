module zonewise.dev/nodes

go 1.26.0
