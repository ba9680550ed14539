brigade_room(host
  SOURCES entropy.cc file_limit.cc load.cc proc_text.cc
  HOT clock.cc
  DEPS brigade_base)
