brigade_room(base
  SOURCES base64.cc circuit_breaker.cc check.cc coverage.cc hex.cc printable.cc prng.cc did_you_mean.cc duration_text.cc water_fill.cc
          line_chart.cc value_text.cc
  HOT key_hash.cc text_encoding.cc
  PRIVATE_DEPS brigade_text)
