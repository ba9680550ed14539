// Notices that fewer of a rate's requests are reported than usual: the others may hang in the
// service. Their clients may also have stopped reporting, so after a minute the new part is usual.
#pragma once

namespace brigade::adapt {

class MissingReports {
 public:
  // Of `length` seconds: the requests that should have ended, and those that were reported.
  void add(double due, double ended, double length);
  [[nodiscard]] bool suggest_stall() const { return rounds_ > 0; }

 private:
  struct Sums {
    double due = 0;
    double ended = 0;
  };

  Sums usual_;          // they decay
  double missing_ = 0;  // later reports make up for these
  // Since too many are missing.
  Sums lately_;
  int rounds_ = 0;
  double seconds_ = 0;
};

}  // namespace brigade::adapt
