brigade_room(bucket
  SOURCES ban_spec.cc refusal_counter.cc
    erasure.cc fairness.cc heavy_hitters.cc key_policy.cc key_terms.cc lease_policy.cc simple_fields.cc sizing.cc slot_spec.cc
    limit_defaults.cc cost_sampler.cc purse.cc waiting_queue.cc window.cc
  HOT address_key.cc address_range.cc patterns.cc
    bill.cc counter.cc demand.cc key_buckets.cc limit_kind.cc limit_spec.cc sliding_log.cc token_bucket.cc
    token_lease.cc weighted_hitters.cc
  DEPS brigade_base)
