brigade_test(host
  SOURCES clock_test.cc entropy_test.cc file_limit_test.cc load_test.cc proc_text_test.cc
          service_sampler_test.cc
  DEPS brigade_host fmt::fmt-header-only)
