"""What the end-to-end tests share. Benchmarks and other tests import it too, with tests/e2e on their path."""
