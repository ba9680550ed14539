brigade_test(bucket
  SOURCES refusal_counter_test.cc
          demand_test.cc fairness_test.cc heavy_hitters_test.cc key_buckets_test.cc
          lease_policy_test.cc limit_spec_test.cc patterns_test.cc prepaid_test.cc recent_demand_test.cc sizing_test.cc slot_spec_test.cc
          token_bucket_test.cc token_lease_test.cc waiting_queue_test.cc window_test.cc
          address_key_test.cc bill_test.cc cost_sampler_test.cc counter_test.cc
  DEPS brigade_bucket)

# For scripts/references, which expects it beside the program.
add_executable(limit-fields limit_fields.cc)
target_link_libraries(limit-fields PRIVATE brigade_bucket brigade_warnings)
set_target_properties(limit-fields PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR})
