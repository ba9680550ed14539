brigade_room(host
  SOURCES cgroup.cc disk_meter.cc entropy.cc file_limit.cc kernel_files.cc load.cc network_meter.cc
          proc_text.cc process_tree.cc service_sampler.cc
  HOT clock.cc
  DEPS brigade_base)
