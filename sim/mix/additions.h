// Features that are added to a finished story. Each has its own dice, so it changes no other draw.
#pragma once

#include "sim/mix/dice.h"
#include "sim/mix/story.h"

namespace brigade::sim::mix {

// Any story can play in several regions, and any of its limits be regional that may be.
void spread_over_regions(Story& story, Dice dice, Features& used);
// Slots are settled by name, twice and by strangers, and have tenants. Listings rank their keys.
void vary_clients(Story& story, Dice dice);
// Any story can have one slow disk and one wrong clock.
void add_bad_parts(Story& story, Dice dice, Features& used);
// Any spread limit can predict. The first gets a job at two nodes in turn.
void add_forecasts(Story& story, Dice dice, Features& used);
// The calls of quotas overlap, time out, are reported and repeat their ids. Credit gets notices.
void add_calls(Story& story, Dice dice, Features& used);
// Limits are protected, and keys are imported, get a next plan or are forgotten.
void add_support(Story& story, Dice dice, Features& used);
// Limits get and lose ceilings. Servers get into trouble and recover.
void add_ceilings(Story& story, Dice dice, Features& used);
// Clients pause limits and keys, beside requests that wait.
void add_pauses(Story& story, Dice dice, Features& used);
// Limits get `client_reset` where they may, and clients reset the keys that they use.
void add_client_resets(Story& story, Dice dice, Features& used);
// Limits of any kind become sliding windows, and change back.
void add_sliding_windows(Story& story, Dice dice, Features& used);
// In a cluster of the newest version, some rates fall below 1 a second and still refill within 10
// s. Their limits get and lose `keep_in_memory`.
void add_low_rates(Story& story, Dice dice, Features& used);
// In a cluster of the newest version, limits get and lose the default `overdraft`. Long calls are
// renewed, also with their cost so far.
void add_real_costs(Story& story, Dice dice, Features& used);
// Many waiting calls come as batches, of which their client holds all but the first few.
void add_held_calls(Story& story, Dice dice, Features& used);
// Where a key has one owner, many requests also name the limit "j", which has keys.
void add_joint_limit(Story& story, Dice dice, Features& used);
// Guests take half of the requests and commands. Unless the story is `calm`, they stop, crash,
// pause and are cut off.
void add_guests(Story& story, Dice dice, bool calm, Features& used);
// Requests arrive after their reports, admissions expire unsent, and stopped processes linger.
void add_delays(Story& story, Dice dice);

}  // namespace brigade::sim::mix
