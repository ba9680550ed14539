module shop

go 1.19

require brigade v0.0.0

replace brigade => ../../../clients/go
