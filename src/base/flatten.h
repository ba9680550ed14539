// Inlines all that a function calls, in the build that is released. Other builds save the time.
#pragma once

#ifdef BRIGADE_DIST
#define BRIGADE_FLATTEN [[gnu::flatten]]
#else
#define BRIGADE_FLATTEN
#endif
