brigade_test(base
  SOURCES duration_text_test.cc endian_test.cc hex_test.cc line_chart_test.cc number_test.cc packed_pairs_test.cc prng_test.cc schedule_test.cc
          base64_test.cc cached_map_test.cc circuit_breaker_test.cc did_you_mean_test.cc key_heat_test.cc key_map_test.cc key_slots_test.cc
          boxed_test.cc printable_test.cc short_text_test.cc tokens_test.cc water_fill_test.cc
          text_encoding_test.cc value_text_test.cc
  DEPS brigade_base)
