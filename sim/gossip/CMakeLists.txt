# Membership and founding.
brigade_room(sim_gossip SOURCES bootstrap_world.cc membership_world.cc DEPS brigade_base brigade_gossip)
