module brigade/gateplayer

go 1.27

require brigade v0.0.0

replace brigade => ../../../clients/go
