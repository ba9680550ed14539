// The name lets these tests import brigade/internal/timing.
module brigade/costs

go 1.27

require brigade v0.0.0

replace brigade => ../../../clients/go
